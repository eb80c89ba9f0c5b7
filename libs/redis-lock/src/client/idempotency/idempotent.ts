import type { StoredResults } from './stored-results.js';
import type { ResultSettings } from '../options/idempotent-options.js';
import type { LockHandle } from '../../engine/model/lock-handle.js';
import type { LockKey } from '../key/lock-key.js';
import type { ScopeHandle } from '../../engine/holding/scope-handle.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';

type Work<T> = (lock: LockHandle) => T | PromiseLike<T>;

/** One idempotent call. */
interface IdempotentCall<T> {
  /** Whether the client is shutting down. Calls inside a lock continue, and `acquire` rejects all others. */
  readonly isClosing: boolean;
  /** Acquires the lock; rejects with a LockError. */
  readonly acquire: () => Promise<ScopeHandle>;
  /** Runs the work under the lock, then releases it. */
  readonly complete: (lock: LockHandle, work: Work<T>) => Promise<T>;
  readonly work: Work<T>;
}

/** See LockClient.idempotent. */
export async function runIdempotent<T>(
  results: StoredResults,
  key: LockKey,
  settings: ResultSettings,
  { isClosing, acquire, complete, work }: IdempotentCall<T>,
): Promise<T> {
  // This call is part of an outer call with the same key, as with `super.pay(…)`. Only the outer result is stored.
  if (results.isInside(key)) return complete(await acquire(), work);
  const stored = isClosing ? undefined : await results.find(key).catch(ignoreRetryable);
  if (stored) return stored.value as T;
  const lock = await acquire();
  const storedMeanwhile = await results.find(key).catch(async (error: unknown) => {
    await lock.release();
    throw error;
  });
  if (!storedMeanwhile) return complete(lock, () => results.runAndStore(lock, work, settings));
  await lock.release();
  return storedMeanwhile.value as T;
}

/**
 * Ignores a brief outage: the caller goes on to wait for the lock, and fails there if the outage lasts. Rethrows
 * permanent errors.
 */
function ignoreRetryable(error: unknown): undefined {
  if (!(error instanceof LockUnavailableError && error.retryable)) throw error;
}
