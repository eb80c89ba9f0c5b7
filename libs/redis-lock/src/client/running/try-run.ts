import { LockBusyError, LockTimeoutError } from '../../shared/lock.errors.js';

/** The result of `tryRun`: the value of the work, or the reason why it didn't run. */
export type TryRunResult<T> =
  { readonly ran: true; readonly value: T } | { readonly ran: false; readonly reason: 'busy' | 'timeout' };

/** Turns LockBusyError and LockTimeoutError into a reason, and rethrows all other errors. */
export async function catchNotAcquired<Lock extends object>(lock: Promise<Lock>): Promise<Lock | 'busy' | 'timeout'> {
  try {
    return await lock;
  } catch (error) {
    if (error instanceof LockBusyError) return 'busy';
    if (error instanceof LockTimeoutError) return 'timeout';
    throw error;
  }
}
