import { asCall } from '../../engine/model/lock-handle.js';
import { isRetryable } from '../../engine/commands/retries.js';
import { recordAfterCommit, onWorkReturned } from '../../transactions/holding/after-commit.js';
import type { ScopeHandle } from '../../engine/holding/scope-handle.js';
import { LockArgumentError, LockBusyError, LockShutdownError } from '../../shared/lock.errors.js';
import { runOutsideContext } from '../../shared/async-context.js';
import { elapsedSince, now } from '../../shared/clock.js';
import { time } from '../../shared/time.js';
import { warnIfMeantAsSeconds } from '../../shared/duration-unit-warning.js';
import type { LockOptions } from '../options/lock-options.js';
import type { LockRunner } from '../running/lock-runner.js';
import { RecordCheck } from './checks/record-check.js';
import { hasPassedTicks } from './checks/missed-ticks.js';
import { findTask, runsByLock } from './current-task.js';
import { ScheduleDeclaration } from './ticks/schedule-declaration.js';
import type { TaskDefinition, TaskSource } from './task-definition.js';
import { JobTracker, type CronJobLike, type ScheduleView, type TaskCall } from './ticks/job-tracker.js';
import { BRIEF_LOCK } from './record/record-store.js';
import { isScheduled, TaskLocks, type DueRun } from './task-locks.js';
import type { Recovery } from './task-options.js';
import { resolvePolicy, type TaskPolicy } from './task-policy.js';
import { chooseRun, planTask } from './checks/next-run.js';
import { TaskRecorder } from './record/task-recorder.js';
import { hasStarted, wasRedone, withStart } from './record/recorded-runs.js';
import { currentReport, isReasonToSkip, TaskReporter, type Skipped } from './task-reporter.js';
import { isSameRecord, type Declared, type TaskRecord } from './record/task-record.js';
import { LONGEST_PERIOD_MS, retryDeadline } from './ticks/tick-timing.js';
import { CheckTimer } from './checks/check-timer.js';
import { warnOfIgnoredPlaceholder } from '../../shared/ignored-arguments.js';

/** A run that this node has started: the task's lock, and the record that includes the start. */
interface Started {
  readonly lock: ScopeHandle;
  readonly record: TaskRecord;
}

/**
 * Runs one scheduled task on one client. Every run follows the same path, whether the scheduler calls it, an operator
 * starts it by hand, or the node catches up: it acquires the locks, checks the record, and records its start and its
 * end.
 */
export class TaskRunner {
  readonly policy: TaskPolicy;
  private readonly recovery: Recovery | undefined;
  private readonly job: JobTracker;
  private readonly recorder: TaskRecorder;
  private readonly taskLocks: TaskLocks;
  private readonly reporter: TaskReporter;
  private readonly declaration: ScheduleDeclaration;
  private readonly recordCheck: RecordCheck;
  private checkTimer: CheckTimer | undefined;
  private warnIfReplaced: (() => void) | undefined;
  private wasRemoved = false;
  /** How many calls are trying to start their run. */
  private pendingCalls = 0;
  /** The run whose work is going on this node. */
  private current: Started | undefined;
  /** The last call, if it has failed. */
  private failure: { readonly tick: number | undefined; readonly cause: unknown } | undefined;

  constructor(
    private readonly locks: LockRunner,
    private readonly task: TaskDefinition,
    private readonly source: TaskSource,
  ) {
    this.policy = resolvePolicy(task, locks.deps);
    this.job = new JobTracker(locks.tasks.createdAt, source.since);
    this.recovery = this.policy.recovery;
    this.taskLocks = new TaskLocks(locks, task, this.policy);
    this.reporter = new TaskReporter(locks, task.key, source.called);
    this.declaration = new ScheduleDeclaration(locks.warnings, task.name, source, this.job);
    const { recovery, reporter, declaration, taskLocks } = this;
    const staysRemoved = (): boolean => this.staysRemoved();
    this.recorder = new TaskRecorder(locks, task.name, { recovery, reporter, declaration, staysRemoved });
    this.recordCheck = new RecordCheck(locks, task, {
      policy: this.policy,
      taskLocks,
      hasPendingCall: () => this.pendingCalls > 0,
      isRunningHere: ({ at }) => this.current?.record.runs[0]?.at === at && this.current.lock.held,
      startRun: (due, view) => this.startCatchUp(due, view),
      updateRecord: (lock, view) => this.planAndRecordStart(lock, undefined, undefined, view),
    });
  }

  /**
   * Makes the task known to its client, which holds it weakly, and to the other nodes.
   * @throws LockArgumentError if the store doesn't support the task's options, LockWarningError.
   */
  register(isReplaceable = false): void {
    const { locks, task, source } = this;
    // Before any timer starts, and not at a tick, where no caller would handle the error.
    warnIfMeantAsSeconds(locks.warnings, task.given, task.key.text);
    warnOfIgnoredPlaceholder(locks.warnings, 'task', task.name);
    locks.tasks.warnIfTaken(task.key, source.called, isReplaceable);
    if (task.recovery && !this.recovery && locks.deps.settings.enabled) {
      throw new LockArgumentError(
        `${source.called}: "catchUp" and "attempts" need a store that can keep a record of runs ("answers"). ` +
          'Use a single Redis, Sentinel or Cluster instead of "nodes", or remove these options.',
        task.key.text,
      );
    }
    this.warnIfReplaced = locks.tasks.add(task.key, this, source.called, isReplaceable);
    if (!locks.deps.settings.enabled) return;
    this.checkTimer = new CheckTimer(locks, {
      job: this.job,
      recovers: this.recovery !== undefined,
      isInterval: source.intervalMs !== undefined,
      findJob: source.job,
      otherDueAt: () => (locks.tasks.find(task.key.text) === this ? this.declaration.otherDueAt() : Infinity),
      check: async (view) => this.check(view),
      onError: (error) => this.reporter.reportFailure(error),
    });
  }

  /**
   * Handles a call of the task's function. Returns undefined if this node skips it.
   * @param job the job that may have made the call.
   * @param isDirect set if it's known that no timer made the call.
   */
  async call<T>(
    work: () => T | PromiseLike<T>,
    job: CronJobLike | undefined,
    isDirect = false,
  ): Promise<T | undefined> {
    const { locks, task, source } = this;
    this.warnIfReplaced?.();
    const firedAt = this.job.claimFiring(job);
    if (firedAt !== undefined && this.job.isExtraFiring(firedAt)) return undefined;
    if (firedAt !== undefined) await locks.tasks.startThrottle.wait();
    const periodMs = source.intervalMs;
    const isFromSchedule = periodMs !== undefined && !isDirect;
    const call = this.job.identifyCall(job, firedAt) ?? { periodMs, isDirect, isFromSchedule };
    if (!isScheduled(call) && findTask()?.name === task.name) {
      // A task that calls itself is still in the same run.
      return locks.complete(await locks.acquireTask(task.key, task.options, () => 0), async () => work());
    }
    const started = await this.startCall(call);
    if (!('lock' in started)) {
      const isRepeat = call.tick === undefined ? call.isDirect : firedAt === undefined;
      const failure = isRepeat && this.failure?.tick === call.tick ? this.failure : undefined;
      this.failure = undefined;
      return this.reporter.reportSkip(started, call.isDirect, failure);
    }
    this.failure = undefined;
    return this.runToEnd(started, work).catch((cause: unknown) => {
      this.failure = { tick: call.tick, cause };
      throw cause;
    });
  }

  /**
   * Starts a run outside the schedule, also while the task is paused. It isn't retried.
   * @throws LockArgumentError if the task has no such tick, and what `acquire` throws.
   */
  async startByHand(tick: number | undefined, by: string): Promise<{ readonly ended: Promise<unknown> }> {
    const key = this.task.key.text;
    const busy = (): Error => new LockBusyError(key, 'its tick has just run', undefined);
    const start = async (due: DueRun): Promise<{ readonly ended: Promise<unknown> }> => {
      if (tick !== undefined) await this.assertKnownTick(tick);
      const started = await this.start(due, undefined);
      if (!('lock' in started)) throw busy();
      return { ended: this.runToEnd(started, this.source.work) };
    };
    const report = currentReport.getStore();
    if (report?.key !== key) return start({ tick, by });
    // By the time the lock is free, other runs may have pushed this one out of the record.
    if (wasRedone(report.record, tick)) throw busy();
    // A problem is reported under the task's lock, often just before a run, so a listener would always find it busy.
    return runOutsideContext(async () => start({ tick, by, byListener: true, wait: Infinity }));
  }

  /** The schedule that this node follows; undefined if it follows none. */
  declaredSchedule(): Declared | undefined {
    return this.declaration.active();
  }

  /** Reads the task's settings again, because another client may have changed them. */
  refresh(wasRemoved = false): void {
    this.wasRemoved ||= wasRemoved;
    this.checkTimer?.checkSoon(1);
  }

  /** Whether this node leaves the task out if nothing is stored. Only a call or a started cron job brings it back. */
  staysRemoved(): boolean {
    return this.wasStopped() || (this.wasRemoved && this.declaration.active()?.nextTick === undefined);
  }

  /** Logs the error of a run that no caller on this node waits for. */
  logFailure(error: unknown): void {
    this.reporter.reportFailure(error);
  }

  private async startCall(call: TaskCall): Promise<Started | Skipped> {
    const { recovery, job } = this;
    const { tick } = call;
    const view = tick === undefined ? undefined : job.view;
    if (recovery && view && tick !== undefined) {
      const startBy = Math.max(tick + recovery.graceMs, time.wallNow() + BRIEF_LOCK.ttlMs);
      view.fired = { firstTick: view.fired?.firstTick ?? tick, tick, startBy };
    }
    if (!call.isDirect) this.declaration.countCall();
    this.wasRemoved = false;
    this.pendingCalls++;
    try {
      const claimedAt = recovery || tick === undefined ? undefined : now();
      const started = await this.start(
        { ...call, retryUntil: retryDeadline(call, this.source.isTimeout), claimedAt },
        view,
      );
      if (!('lock' in started) && recovery) this.checkTimer?.checkSoon();
      return started;
    } catch (error) {
      if (!isReasonToSkip(error)) throw error;
      // An interval has no tick that would trigger a check.
      if (recovery || (tick === undefined && error instanceof LockBusyError)) this.checkTimer?.checkSoon();
      return { error };
    } finally {
      this.pendingCalls--;
    }
  }

  /** @throws what `acquire` throws, and LockLostError. */
  private async start(due: DueRun, view: ScheduleView | undefined): Promise<Started | Skipped> {
    const { taskLocks } = this;
    const { tick, attempt = 1 } = due;
    if (isScheduled(due)) this.assertNotShuttingDown();
    let tickLock: ScopeHandle | undefined;
    let lock: ScopeHandle | undefined;
    let started: Started | Skipped | undefined;
    try {
      if (isScheduled(due) && tick !== undefined && attempt === 1) tickLock = await taskLocks.acquireTick(tick, due);
      lock = await taskLocks.acquireTask(due);
      return (started = await this.planAndRecordStart(lock, tickLock, due, view));
    } catch (error) {
      if (error instanceof LockBusyError && error.key !== this.task.key.text) return { takenTick: tick };
      throw error;
    } finally {
      const run = started && 'lock' in started ? started.record.runs[0] : undefined;
      if (!run) await lock?.releaseUnused();
      // Another node may still run a tick that hasn't started.
      if (tickLock) await (run?.tick === tick ? taskLocks.startTickCooldown(tickLock) : tickLock.releaseUnused());
    }
  }

  /**
   * Decides from the record whether to run, and records the start. The lock keeps other nodes from changing the record.
   * Without `due`, it only brings the record up to date.
   */
  private async planAndRecordStart(
    lock: ScopeHandle,
    tickLock: ScopeHandle | undefined,
    due: DueRun | undefined,
    view: ScheduleView | undefined,
  ): Promise<Started | Skipped> {
    const { recovery, reporter } = this;
    const hasRecord = this.locks.deps.store.answers !== undefined;
    const state = await this.recorder.readForRun(due ?? {});
    const plan = planTask(state, view, this.policy, time.wallNow(), due?.tick);
    const run = due ? chooseRun(due, state, plan, { recovery, hasRecord, now: time.wallNow() }) : {};
    const isLate = (): boolean => due !== undefined && this.leavesToOthers(due);
    const record =
      'attempt' in run && !isLate() ? withStart(plan.record, run, recovery?.attempts, time.wallNow()) : plan.record;
    lock.assertHeld();
    tickLock?.assertHeld();
    // Before the write, so that a crash in between repeats a report instead of losing it.
    reporter.reportProblems(plan.problems, plan.record);
    const written = isSameRecord(record, state.record) ? undefined : await this.recorder.write(lock, record);
    lock.assertHeld();
    if (isLate()) {
      // The write may have waited out an outage, and the shutdown has begun since.
      if (record !== plan.record) await this.recorder.write(lock, plan.record);
      this.assertNotShuttingDown();
    }
    // The record may not have been stored.
    if (view && !recovery && 'attempt' in run) view.started = Math.max(view.started, run.tick ?? 0);
    return 'attempt' in run ? { lock, record: written ?? record } : run;
  }

  /**
   * Whether a node that is shutting down gives a run back. The others have skipped a tick that it has claimed, so it
   * runs that, unless the start has used up the time for it.
   */
  private leavesToOthers(due: DueRun): boolean {
    if (!isScheduled(due) || !this.locks.engine.isShuttingDown) return false;
    return !due.claimedAt || elapsedSince(due.claimedAt) > BRIEF_LOCK.ttlMs;
  }

  /** Does the work, records how it ended, and releases the lock. */
  private async runToEnd<T>({ lock, record }: Started, work: () => T | PromiseLike<T>): Promise<T> {
    const { locks, task, source } = this;
    const { tick, attempt = 1 } = record.runs[0] ?? {};
    let hasEndedInTime = false;
    // In a transaction that holds the lock, the outcome is known only once that has ended.
    const end = async (failure?: { readonly cause: unknown }): Promise<void> => {
      // The stored run ends now, however long the write takes, so it explains no later tick.
      if (this.current?.lock === lock) this.current = undefined;
      hasEndedInTime = await this.recorder.writeEnd(lock, record, failure);
    };
    const run = async (): Promise<T> => {
      let result: T;
      try {
        lock.assertHeld();
        // The work of a run that a listener has started must not wait for itself.
        result = await currentReport.run(undefined, work);
        onWorkReturned(lock.scope);
      } catch (cause) {
        await end({ cause });
        throw cause;
      }
      await recordAfterCommit(lock.scope, async (isCommitted) =>
        end(isCommitted ? undefined : { cause: new Error('The transaction of the run was rolled back.') }),
      );
      return result;
    };
    // A plain task doesn't depend on its record, so losing the lock while writing that doesn't fail the run.
    const onLost = (): LockOptions['onLost'] => (hasEndedInTime && !this.recovery ? 'warn' : task.options.onLost);
    this.current = { lock, record };
    runsByLock.set(lock, { name: task.name, tick, attempt });
    try {
      return await locks.complete(asCall(lock, { name: source.called }), run, onLost);
    } finally {
      if (this.recovery || this.declaration.otherDueAt() < Infinity) this.checkTimer?.checkSoon();
    }
  }

  /** See {@link CheckedTask.check}. */
  private async check(view: ScheduleView | undefined): Promise<boolean> {
    const { locks, source, job, recovery, recordCheck } = this;
    const wasStopped = !view && this.wasStopped();
    const audited = !recovery && locks.deps.store.answers ? view : undefined;
    try {
      const at = time.wallNow();
      const state = await this.recorder.read();
      // A tick that has begun gets its retries, even if the job has stopped since.
      if (recovery && (view ?? wasStopped) && !(await recordCheck.recover(state, view))) return false;
      if (audited && !(await recordCheck.audit(state, audited, at))) return false;
      // An interval that its own `minHold` skips has no run for periods on end, which mustn't look overdue.
      const isDue = audited
        ? hasPassedTicks(state, audited, at)
        : this.policy.minHoldMs > (source.intervalMs ?? Infinity);
      await this.recorder.declare(state, at, isDue, wasStopped ? job.view?.stoppedAt : undefined);
      return true;
    } catch (error) {
      if (recovery && !isReasonToSkip(error)) this.reporter.reportFailure(error);
      return !recovery && !isRetryable(error);
    }
  }

  /** A job that was never started on this node doesn't count, nor does one whose task has been replaced. */
  private wasStopped(): boolean {
    return this.job.hasBeenActive && !this.declaration.active() && this.locks.tasks.find(this.task.key.text) === this;
  }

  /** Starts a run without a call: a missed tick, or a retry. */
  private async startCatchUp(due: DueRun, view: ScheduleView | undefined): Promise<void> {
    const started = await this.start(due, view);
    if (!('lock' in started)) return;
    let hasReturned = false;
    const work = async (): Promise<void> => Promise.resolve(this.source.work()).then(() => void (hasReturned = true));
    // The work's error is logged with its attempt. No scheduler would log the others.
    this.runToEnd(started, work).catch((error: unknown) => hasReturned && this.reporter.reportFailure(error));
  }

  private async assertKnownTick(tick: number): Promise<void> {
    const { source, task } = this;
    const schedule = this.job.observe(source.job())?.schedule;
    if (schedule?.recent(tick) === tick) return;
    // The schedule may have changed since.
    const { record } = await this.recorder.read();
    if (hasStarted(record, tick) || [record.missed?.tick, record.lastFailure?.tick].includes(tick)) return;
    const before = schedule?.last(tick - LONGEST_PERIOD_MS, tick);
    const reason = schedule
      ? `is no tick of the task "${task.name}", whose schedule is "${schedule.text}"`
      : `can't be a tick of the task "${task.name}", because no node that is up has a cron job for it`;
    const hint = before === undefined ? '' : ` The last tick before it is ${new Date(before).toISOString()}.`;
    throw new LockArgumentError(`runTask: ${new Date(tick).toISOString()} ${reason}.${hint}`, task.key.text);
  }

  private assertNotShuttingDown(): void {
    if (this.locks.engine.isShuttingDown) throw new LockShutdownError(this.task.key.text);
  }
}
