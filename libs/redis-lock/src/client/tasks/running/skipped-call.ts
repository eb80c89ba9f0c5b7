// A direct call that is skipped rejects, because its caller expects the work to be done.
import { isBusyOrTimeout, LockBusyError, type LockError } from '../../../shared/lock.errors.js';
import type { Skipped } from '../rules/model.js';

const REMEDY =
  'The task was called outside its schedule, and did not run. Use runTask, which tells you whether it ran. If a ' +
  'job calls the task once for each tenant, only one call runs: loop inside the task instead.';

/** The errors of skipped calls, as opposed to those of their work. */
const refusals = new WeakSet<object>();

/** Why a call was skipped, as a clause. */
export function reasonOfSkip({ takenTick, isPaused, isStandby }: Skipped): string {
  if (isStandby) return 'its option "when" is false on this node';
  if (isPaused) return 'the task is paused';
  if (takenTick === undefined) return 'another run or its cooldown has the lock';
  return `the call belongs to the tick of ${new Date(takenTick).toISOString()}, which is already taken`;
}

/** What a skipped call rejects with. */
export function refusalOf(key: string, skipped: Skipped): LockError {
  const { error } = skipped;
  const refusal =
    error && !isBusyOrTimeout(error) ? error : new LockBusyError(key, reasonOfSkip(skipped), undefined, REMEDY);
  refusals.add(refusal);
  return refusal;
}

/** Whether an error comes from {@link refusalOf}. */
export function isRefusal(error: unknown): boolean {
  return refusals.has(error as object);
}

/** Keeps a skipped call that nobody awaits from ending the process. The skip is in the log. Other errors stay unhandled. */
export function withHandledRefusal<T>(call: Promise<T>): Promise<T> {
  const result: Promise<T> = call.catch((error: unknown) => {
    if (isRefusal(error)) result.catch(() => undefined);
    throw error;
  });
  return result;
}
