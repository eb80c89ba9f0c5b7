import type { LockHandle } from '../../engine/model/lock-handle.js';
import { findScope } from '../../engine/holding/scope-context.js';
import { LockArgumentError } from '../../shared/lock.errors.js';

/** The run of a scheduled task that the calling code is part of. */
export interface CurrentTask {
  /** The name that was passed to `@CronLocked` or `guard`. */
  readonly name: string;
  /**
   * When this run of the task was due, in ms since 1970. The value is the same on every node and in every retry. It's
   * undefined for a task that runs at an interval, and for a run that was started by hand, as with `runTask`, without a
   * `tick`.
   */
  readonly tick: number | undefined;
  /** The number of this attempt at the tick, starting at 1. */
  readonly attempt: number;
}

/** The runs of this process, by their locks. */
export const runsByLock = new WeakMap<LockHandle, CurrentTask>();

/** Like {@link currentTask}, but returns undefined outside a task. */
export function findTask(): CurrentTask | undefined {
  const scope = findScope(({ handle }) => runsByLock.has(handle));
  return scope && runsByLock.get(scope.handle);
}

/**
 * Returns details of the scheduled task's run that the calling code belongs to: when the run was due (`tick`), and
 * which attempt it is (`attempt`).
 * @throws LockArgumentError outside a task.
 */
export function currentTask(): CurrentTask {
  const task = findTask();
  if (task) return task;
  throw new LockArgumentError(
    'currentTask() was called outside a scheduled task. Call it in a @CronLocked method or in the work of guard.',
    '',
  );
}
