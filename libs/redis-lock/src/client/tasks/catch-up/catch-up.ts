import type { ScopeHandle } from '../../../engine/holding/scope-handle.js';
import { LockShutdownError } from '../../../shared/lock.errors.js';
import { time } from '../../../shared/time.js';
import type { LockKey } from '../../key/lock-key.js';
import type { LockRunner } from '../../running/lock-runner.js';
import { TICK_WINDOW_MS } from '../ticks/schedule.js';
import type { ScheduleView } from '../ticks/job-tracker.js';
import { BRIEF_LOCK, type TaskState } from '../record/record-store.js';
import type { DueRun, TaskLocks } from '../task-locks.js';
import type { Recovery } from '../task-options.js';
import { planTask } from './missed-ticks.js';
import { isSameRecord, type TaskRecord } from '../record/task-record.js';

interface CatchUpDeps {
  readonly recovery: Recovery;
  readonly taskLocks: TaskLocks;
  /** Whether a call of the task's function is trying to start its run on this node. */
  hasPendingCall(): boolean;
  /** Resolves once the run has started or was skipped. */
  startRun(due: DueRun, view: ScheduleView | undefined): Promise<void>;
  /** Reports the problems in the record and stores it, without starting a run. */
  updateRecord(lock: ScopeHandle, view: ScheduleView | undefined): Promise<unknown>;
}

/**
 * Catches up a missed tick and retries a failed one, for a task with `catchUp` or `attempts`. `CheckTimer` decides when
 * to check the record, and `planTask` finds what is due.
 */
export class CatchUp {
  constructor(
    private readonly locks: LockRunner,
    private readonly key: LockKey,
    private readonly deps: CatchUpDeps,
  ) {}

  /** Starts the run that is due, if any. Returns whether the task is settled until its next tick. */
  async recover(state: TaskState, view: ScheduleView | undefined): Promise<boolean> {
    const { locks, key, deps } = this;
    if (view) await this.noteStarted(state.record, view);
    const { run, record, isSettled } = planTask(state, view, deps.recovery, time.wallNow());
    if (!run && isSameRecord(record, state.record)) return isSettled;
    // Requesting a busy lock every few seconds would count as contention. And the scheduler's call comes first: it has
    // the arguments, and waits for the result or the error.
    if ((await deps.taskLocks.isTaskLocked()) || deps.hasPendingCall()) return false;
    if (locks.engine.isShuttingDown) throw new LockShutdownError(key.text);
    if (run) {
      await deps.startRun({ ...run, periodMs: view?.schedule.periodAfter(run.tick) }, view);
    } else {
      const lock = await locks.acquireInternal(key, BRIEF_LOCK);
      try {
        await deps.updateRecord(lock, view);
      } finally {
        await lock.release();
      }
    }
    return false;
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
