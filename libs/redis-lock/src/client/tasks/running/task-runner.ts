import { asCall } from '../../../engine/model/lock-handle.js';
import { runOutsideContext } from '../../../shared/async-context.js';
import { now } from '../../../shared/clock.js';
import { isColdObservable } from '../../../shared/cold-observable.js';
import { warnIfMeantAsSeconds } from '../../../shared/duration-unit-warning.js';
import { warnOfIgnoredPlaceholder } from '../../../shared/ignored-placeholder.js';
import { LockArgumentError, LockBusyError } from '../../../shared/lock.errors.js';
import { isExempt } from '../../../shared/user-functions.js';
import { lockSubject } from '../../../shared/invalid-option.js';
import { recordAfterCommit, onWorkReturned } from '../../../transactions/holding/after-commit.js';
import type { LockOptions } from '../../options/lock-options.js';
import type { LockRunner } from '../../running/lock-runner.js';
import { findTask, runsByLock } from '../current-task.js';
import { hasStarted } from '../data/recorded-runs.js';
import { isCronTime } from '../data/schedule.js';
import { parseRecord, type Declared } from '../data/task-record.js';
import { TaskRecorder } from './task-recorder.js';
import type { ScheduleView, Skipped, TaskPolicy } from '../rules/model.js';
import { startRun, type Started } from './start-run.js';
import { TaskChecker } from './task-checker.js';
import type { TaskDefinition, TaskSource } from '../task-definition.js';
import { isScheduled, TaskLocks, type DueRun } from './task-locks.js';
import type { TaskParts } from './task-parts.js';
import { resolvePolicy } from '../task-policy.js';
import { currentReport, isReasonToSkip, TaskReporter } from './task-reporter.js';
import { JobTracker, lastFiring, type CronJobLike, type TaskCall } from '../cron/job-tracker.js';
import { ScheduleConflict } from '../cron/schedule-conflict.js';
import { ScheduleDeclaration } from '../cron/schedule-declaration.js';
import { LONGEST_PERIOD_MS, retryDeadline } from '../data/tick-timing.js';
import { runObservable } from './observable-result.js';
import { refusalOf } from './skipped-call.js';
import { isStandby } from './task-readiness.js';

/**
 * Runs one scheduled task on one client. Every run follows the same path, whether the scheduler calls it, an operator
 * starts it by hand, or the node catches up: `startRun`, then `runToEnd`. `rules/decide.ts` has the overview.
 */
export class TaskRunner {
  readonly policy: TaskPolicy;
  private readonly parts: TaskParts;
  private checker: TaskChecker | undefined;
  private warnIfReplaced: (() => void) | undefined;
  private wasRemoved = false;
  /** How many calls are trying to start their run. */
  private startingCalls = 0;
  /** The run in progress on this node. */
  private current: Started | undefined;
  /** The last call, if it has failed. */
  private failure: { readonly tick: number | undefined; readonly cause: unknown } | undefined;

  constructor(locks: LockRunner, task: TaskDefinition, source: TaskSource) {
    const policy = (this.policy = resolvePolicy(task, source, locks.deps));
    const job = new JobTracker(locks.tasks.createdAt, source.since);
    const taskLocks = new TaskLocks(locks, task, policy);
    const reporter = new TaskReporter(locks, task.key, source.called);
    const declaration = new ScheduleDeclaration(source, job);
    const conflict = new ScheduleConflict(locks.warnings, task.name, declaration, job);
    const staysRemoved = (): boolean => this.staysRemoved();
    const recorder = new TaskRecorder(locks, task.name, {
      policy,
      reporter,
      declaration,
      conflict,
      staysRemoved,
      inherited: task.inherited,
    });
    this.parts = { locks, task, source, policy, job, declaration, conflict, taskLocks, recorder, reporter };
  }

  /**
   * Makes the task known to its client, which holds it weakly, and to the other nodes.
   * @throws LockArgumentError if the store doesn't support the task's options or its name is taken, LockWarningError.
   */
  register(isReplaceable = false): void {
    const { locks, task, source } = this.parts;
    // Validate before any timer starts. At a tick, no caller would handle the error.
    warnIfMeantAsSeconds(locks.warnings, task.given, lockSubject(task.key.text));
    warnOfIgnoredPlaceholder(locks.warnings, 'task', task.name);
    if (task.recovery && !this.policy.storeKeepsRecords && locks.deps.settings.enabled) {
      throw new LockArgumentError(
        `${source.called}: "catchUp" and "attempts" need a store that can keep a record of runs ("answers"). ` +
          'Use a single Redis, Sentinel or Cluster instead of "nodes", or remove these options.',
        task.key.text,
      );
    }
    this.warnIfReplaced = locks.tasks.add(task.key, this, source.called, isReplaceable);
    if (!locks.deps.settings.enabled) return;
    this.checker = new TaskChecker(this.parts, {
      hasStartingCall: () => this.startingCalls > 0,
      ownRunAt: () => (this.current?.lock.held ? this.current.record.runs[0]?.at : undefined),
      isReplaced: () => this.isReplaced(),
      wasStopped: () => this.wasStopped(),
      startWithoutCall: async (due, view) => this.startWithoutCall(due, view),
    });
  }

  /**
   * Handles a call of the task's function. Returns undefined if this node skips a call of the scheduler, the startup or
   * the shutdown.
   * @param job the job that may have made the call.
   * @param isDirect set if it's known that no timer made the call.
   * @param isCallback set if the function is the job's own callback, whose result the job ignores.
   * @throws the work's error, and a LockError if another call is skipped or `when` fails.
   */
  async call<T>(
    work: () => T | PromiseLike<T>,
    job: CronJobLike | undefined,
    isDirect = false,
    isCallback = false,
  ): Promise<T | undefined> {
    const { locks, task, source } = this.parts;
    const { isStarting } = locks.tasks;
    this.warnIfReplaced?.();
    const firing = isCronTime(job?.cronTime) && lastFiring(job);
    const isInLoop = firing && locks.tasks.firingCalls.countCall(firing, task.name);
    const firedAt = this.parts.job.claimFiring(job);
    if (firedAt !== undefined && this.parts.job.isExtraFiring(firedAt)) return undefined;
    if (firedAt !== undefined) await locks.tasks.startThrottle.wait();
    const periodMs = source.intervalMs;
    const isFromSchedule = periodMs !== undefined && !isDirect;
    const call = this.parts.job.identifyCall(job, firedAt) ?? { periodMs, isDirect, isFromSchedule };
    if (!isScheduled(call) && findTask()?.name === task.name) {
      // A task that calls itself is still in the same run.
      return locks.complete(await locks.acquireTask(task.key, task.options, () => 0), async () => work());
    }
    const started = await this.startCall(call);
    if (!('lock' in started)) {
      const isOutsideSchedule = call.isDirect || Boolean(isInLoop);
      this.skipCall({ ...call, isDirect: isOutsideSchedule }, started, firedAt !== undefined);
      // Every node makes the calls of its startup and of `runOnInit`, so all but one are meant to be skipped.
      if (!isOutsideSchedule || isStarting || (firedAt !== undefined && !isInLoop)) return undefined;
      // A hook that rejects would abort the shutdown.
      if (locks.engine.isShuttingDown) return undefined;
      throw refusalOf(task.key.text, started);
    }
    this.failure = undefined;
    try {
      return await this.runToEnd(started, work, !isCallback || call.isDirect || firedAt === undefined);
    } catch (cause) {
      this.failure = { tick: call.tick, cause };
      throw cause;
    } finally {
      if (firing) locks.tasks.firingCalls.noteRunEnded(firing, task.name);
    }
  }

  /**
   * Starts a run outside the schedule, even while the task is paused. The run isn't retried. Unlike a catch-up or a
   * retry, it keeps the caller's async context, unless the caller is a listener of this task's report.
   * @param reported the record's text, if a listener on another node asks for the run.
   * @throws LockArgumentError if the task has no such tick, and what `acquire` throws.
   */
  async startByHand(
    tick: number | undefined,
    by: string,
    reported?: string,
  ): Promise<{ readonly ended: Promise<unknown> }> {
    const key = this.parts.task.key.text;
    const start = async (due: DueRun): Promise<{ readonly ended: Promise<unknown> }> => {
      if (tick !== undefined) await this.assertKnownTick(tick);
      const started = await startRun(this.parts, due);
      if (!('lock' in started)) throw new LockBusyError(key, 'its tick has been done or redone', undefined);
      const ended = new Promise((resolve, reject) => {
        this.runToEnd(started, () => this.parts.source.work(reject)).then(resolve, reject);
      });
      return { ended };
    };
    const report = currentReport.getStore();
    const record = report?.key === key ? report.record : parseRecord(reported);
    if (!record) return start({ tick, by });
    // The caller is a listener of this task's report. The reporter still holds the task's lock, so wait for it.
    return runOutsideContext(async () => start({ tick, by, reported: record, wait: Infinity }));
  }

  /** Whether the option `when` keeps this node from running the task now. */
  isStandby(): boolean {
    return isStandby(this.parts);
  }

  /** The schedule that this node follows; undefined if it follows none. */
  declaredSchedule(): Declared | undefined {
    return this.parts.declaration.active();
  }

  /** Reads the task's settings again, because another client may have changed them. */
  refresh(wasRemoved = false): void {
    this.wasRemoved ||= wasRemoved;
    this.checker?.notify({ kind: 'changed' });
  }

  /**
   * Whether this node treats the task as removed if nothing is stored. Only a call or a started cron job undoes that.
   */
  staysRemoved(): boolean {
    return this.wasStopped() || (this.wasRemoved && this.parts.declaration.active()?.nextTick === undefined);
  }

  /** Logs the error of a run that no caller on this node waits for. */
  logFailure(error: unknown): void {
    this.parts.reporter.reportFailure(error);
  }

  private async startCall(call: TaskCall): Promise<Started | Skipped> {
    const { locks, task, source, policy, job, conflict } = this.parts;
    const { tick } = call;
    const view = tick === undefined ? undefined : job.noteFired(tick);
    if (!call.isDirect) conflict.countCall();
    this.wasRemoved = false;
    if (isExempt(task.when, [], source.called)) {
      await locks.engine.pacer.pause();
      return { isStandby: true };
    }
    const claimedAt = policy.ownsClaimedTick && tick !== undefined ? now() : undefined;
    this.startingCalls++;
    try {
      return await startRun(
        this.parts,
        { ...call, retryUntil: retryDeadline(call, source.isTimeout), claimedAt },
        view,
      );
    } catch (error) {
      if (!isReasonToSkip(error)) throw error;
      return { error };
    } finally {
      this.startingCalls--;
    }
  }

  /** @param isFiring whether it's the first call since the job has fired. */
  private skipCall({ tick, isDirect }: TaskCall, skipped: Skipped, isFiring: boolean): void {
    const isRepeat = tick === undefined ? isDirect : !isFiring;
    const failure = isRepeat && this.failure?.tick === tick ? this.failure : undefined;
    this.failure = undefined;
    this.checker?.notify({ kind: 'skipped', tick, ...skipped });
    this.parts.reporter.reportSkip(skipped, isDirect, failure);
  }

  /**
   * Does the work, records how it ended, and releases the lock.
   * @param hasCaller whether the application may use the result.
   */
  private async runToEnd<T>({ lock, record }: Started, work: () => T | PromiseLike<T>, hasCaller = true): Promise<T> {
    const { locks, task, source } = this.parts;
    const { tick, attempt = 1 } = record.runs[0] ?? {};
    let hasEndedInTime = false;
    // If a transaction holds the lock, the run's outcome is known only after the transaction ends.
    const end = async (failure?: { readonly cause: unknown }): Promise<void> => {
      // The recorded end time is now, however long the write takes, so this run can't explain a later skipped tick.
      if (this.current?.lock === lock) this.current = undefined;
      hasEndedInTime = await this.parts.recorder.writeEnd(lock, record, failure);
    };
    const run = async (): Promise<T> => {
      let result: T;
      try {
        lock.assertHeld();
        // Leave the listener's context, or a `runTask` call in the work would wait for this run's own lock.
        result = await currentReport.run(undefined, work);
        if (isColdObservable(result)) result = await currentReport.run(undefined, runObservable<T>, result, hasCaller);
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
    // A plain task doesn't depend on its record, so losing the lock during the final write doesn't fail the run.
    const onLost = (): LockOptions['onLost'] =>
      hasEndedInTime && !this.policy.needsRecord ? 'warn' : task.options.onLost;
    this.current = { lock, record };
    runsByLock.set(lock, { name: task.name, tick, attempt });
    try {
      return await locks.complete(asCall(lock, { name: source.called }), run, onLost);
    } finally {
      this.checker?.notify({ kind: 'ended' });
    }
  }

  /** Whether a newer task of this client has the same name. */
  private isReplaced(): boolean {
    return this.parts.locks.tasks.find(this.parts.task.key.text) !== this;
  }

  /** Whether the job was stopped or deleted. False if it never started on this node, or if its task was replaced. */
  private wasStopped(): boolean {
    return this.parts.job.hasBeenActive && !this.parts.declaration.active() && !this.isReplaced();
  }

  /** Starts a run without a call: a missed tick, or a retry. */
  private async startWithoutCall(due: DueRun, view: ScheduleView | undefined): Promise<void> {
    const started = await startRun(this.parts, due, view);
    if (!('lock' in started)) return;
    let hasReturned = false;
    const work = async (): Promise<unknown> => {
      const result = await this.parts.source.work();
      hasReturned = true;
      return result;
    };
    // An error from the work is already logged with its attempt. Log later errors here, since no scheduler sees them.
    this.runToEnd(started, work, false).catch(
      (error: unknown) => hasReturned && this.parts.reporter.reportFailure(error),
    );
  }

  private async assertKnownTick(tick: number): Promise<void> {
    const { source, task } = this.parts;
    const schedule = this.parts.job.observe(source.job())?.schedule;
    if (schedule?.recent(tick) === tick) return;
    // The schedule may have changed since.
    const { record } = await this.parts.recorder.read();
    if (hasStarted(record, tick) || [record.missed?.tick, record.lastFailure?.tick].includes(tick)) return;
    const before = schedule?.last(tick - LONGEST_PERIOD_MS, tick);
    const reason = schedule
      ? `is no tick of the task "${task.name}", whose schedule is "${schedule.text}"`
      : `can't be a tick of the task "${task.name}", because no node that is up has a cron job for it`;
    const hint = before === undefined ? '' : ` The last tick before it is ${new Date(before).toISOString()}.`;
    throw new LockArgumentError(`runTask: ${new Date(tick).toISOString()} ${reason}.${hint}`, task.key.text);
  }
}
