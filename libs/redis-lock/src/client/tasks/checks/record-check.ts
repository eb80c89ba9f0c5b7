import type { ScopeHandle } from '../../../engine/holding/scope-handle.js';
import { LockBusyError, LockShutdownError } from '../../../shared/lock.errors.js';
import type { RecordedRun } from '../../../shared/task-status.js';
import { time } from '../../../shared/time.js';
import type { LockRunner } from '../../running/lock-runner.js';
import { TICK_WINDOW_MS } from '../ticks/schedule.js';
import { intervalOf } from '../ticks/tick-timing.js';
import type { ScheduleView } from '../ticks/job-tracker.js';
import { BRIEF_LOCK, type TaskState } from '../record/record-store.js';
import type { TaskDefinition } from '../task-definition.js';
import type { DueRun, TaskLocks } from '../task-locks.js';
import { unexplainedTicks, hasPassedTicks } from './missed-ticks.js';
import type { TaskPolicy } from '../task-policy.js';
import { planTask } from './next-run.js';
import { isRunning, isSameRecord, type TaskRecord } from '../record/task-record.js';

interface RecordCheckDeps {
  readonly policy: TaskPolicy;
  readonly taskLocks: TaskLocks;
  /** Whether a call of the task's function is trying to start its run on this node. */
  hasPendingCall(): boolean;
  isRunningHere(run: RecordedRun): boolean;
  /** Resolves once the run has started or was skipped. */
  startRun(due: DueRun, view: ScheduleView | undefined): Promise<void>;
  /** Reports the problems in the record and stores it, without starting a run. */
  updateRecord(lock: ScopeHandle, view: ScheduleView | undefined): Promise<unknown>;
}

/** Acts on a task's record between its runs, when `CheckTimer` says so. */
export class RecordCheck {
  /** When the lease of a run that was going at this node's startup ends; 0 afterwards. It may be that of a node that has crashed. */
  private leaseEndsAt: number | undefined;

  constructor(
    private readonly locks: LockRunner,
    private readonly task: TaskDefinition,
    private readonly deps: RecordCheckDeps,
  ) {}

  /**
   * With `catchUp` or `attempts`: starts the run that is due, if any. Returns whether the task is settled until its
   * next tick.
   */
  async recover(state: TaskState, view: ScheduleView | undefined): Promise<boolean> {
    const { task, deps } = this;
    if (view) await this.noteStarted(state.record, view);
    const { run, record, isSettled } = planTask(state, view, deps.policy, time.wallNow());
    if (!run && isSameRecord(record, state.record)) return isSettled;
    // Requesting a busy lock every few seconds would count as contention. And the scheduler's call comes first: it has
    // the arguments, and waits for the result or the error.
    const due = run && { ...run, periodMs: view?.schedule.periodAfter(run.tick), wait: 0 };
    // Without a run, an interval keeps its cooldown: its nodes may still be up, and nothing else keeps them apart.
    const timing = due ?? { periodMs: intervalOf(state.record.declared?.schedule) };
    if (!(await deps.taskLocks.isFreeFor(timing)) || deps.hasPendingCall()) return false;
    if (this.locks.engine.isShuttingDown) throw new LockShutdownError(task.key.text);
    await (due ? deps.startRun(due, view) : this.report(view));
    return false;
  }

  /**
   * Without these options: reports missed ticks and a crashed run. Returns whether every tick is accounted for.
   * @param now a time before the state was read.
   */
  async audit(state: TaskState, view: ScheduleView, now: number): Promise<boolean> {
    const { record } = state;
    const findLast = (): number | undefined =>
      unexplainedTicks(state, view, { until: now, minHoldMs: this.deps.policy.minHoldMs, now }).at(-1)?.tick;
    const isElsewhere = record.runs.some((run) => isRunning(run) && !this.deps.isRunningHere(run));
    // Only its own node knows that a run is still going, so that node accounts for the ticks which it outlasts.
    const isOwed = isElsewhere && hasPassedTicks(state, view, now);
    const lock =
      isOwed || (isElsewhere && this.leaseEndsAt !== 0) ? await this.deps.taskLocks.inspectTask() : undefined;
    const hasCrashed = lock?.status === 'free';
    this.leaseEndsAt ??= now + (lock?.status === 'held' ? lock.remainingMs : 0);
    if (!lock || (now > this.leaseEndsAt && !hasCrashed)) this.leaseEndsAt = 0;
    if (findLast() !== undefined) await this.noteStarted(record, view);
    const last = findLast();
    if (last === undefined && !hasCrashed) return this.leaseEndsAt === 0 && !isOwed;
    // A recent tick may still start. And near a tick, the lock could make a node skip it, so its run reports instead.
    const isQuiet = now - (last ?? 0) >= TICK_WINDOW_MS && view.next - now > TICK_WINDOW_MS;
    if (isQuiet) await this.report(view);
    return false;
  }

  private async report(view: ScheduleView | undefined): Promise<void> {
    const lock = await this.locks.acquireInternal(this.task.key, BRIEF_LOCK).catch((error: unknown) => {
      if (!(error instanceof LockBusyError)) throw error;
    });
    try {
      if (lock) await this.deps.updateRecord(lock, view);
    } finally {
      await lock?.release();
    }
  }

  /** Notes a tick whose lock is in its cooldown: a node of an earlier release may leave no other trace of its run. */
  private async noteStarted({ tick }: TaskRecord, view: ScheduleView): Promise<void> {
    const now = time.wallNow();
    if (view.fired && view.fired.tick <= tick && tick <= now) view.fired = undefined;
    const recent = view.schedule.last(Math.max(view.started, tick, now - 2 * TICK_WINDOW_MS), now);
    if (recent === undefined || !(await this.deps.taskLocks.isTickInCooldown(recent))) return;
    view.started = Math.max(view.started, recent);
  }
}
