import type { LockHandle } from '../../engine/model/lock-handle.js';
import { findScope } from '../../engine/holding/scope-context.js';
import { LockArgumentError } from '../../shared/lock.errors.js';

/** The run of a scheduled task that the calling code is part of. */
export interface CurrentTask {
  /** The name that was passed to `@CronLocked` or `guard`. */
  readonly name: string;
  /**
   * When the run was due, in ms since 1970. It's the same on every node and in every attempt. Undefined for an
   * interval, and for a run by hand that was given no tick.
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
 * Returns the tick and the attempt of the scheduled task that the calling code runs in.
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
