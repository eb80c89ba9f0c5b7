import type { StoredResults } from './stored-results.js';
import type { ResultSettings } from '../options/idempotent-options.js';
import type { LockHandle } from '../../engine/model/lock-handle.js';
import type { LockKey } from '../key/lock-key.js';
import type { ScopeHandle } from '../../engine/holding/scope-handle.js';
import type { LockSettings } from '../../engine/model/settings.js';
import { elapsedSince, now } from '../../shared/clock.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import { onAbort } from '../../shared/on-abort.js';

type Work<T> = (lock: LockHandle) => T | PromiseLike<T>;

/** One idempotent call. */
interface IdempotentCall<T> {
  /** Whether the client is shutting down. Calls inside a lock continue, and `acquire` rejects all others. */
  readonly isClosing: boolean;
  readonly lockSettings: LockSettings;
  /** Acquires the lock; rejects with a LockError. */
  readonly acquire: (settings: LockSettings) => Promise<ScopeHandle>;
  /** Runs the work under the lock, then releases it. */
  readonly complete: (lock: LockHandle, work: Work<T>) => Promise<T>;
  readonly work: Work<T>;
}

/** See LockClient.idempotent. */
export async function runIdempotent<T>(
  results: StoredResults,
  key: LockKey,
  settings: ResultSettings,
  { isClosing, lockSettings, acquire, complete, work }: IdempotentCall<T>,
): Promise<T> {
  // This call is part of an outer call with the same key, as with `super.pay(…)`. Only the outer result is stored.
  if (results.isInside(key)) return complete(await acquire(lockSettings), work);
  const found = isClosing ? lockSettings : await lookFirst(results, key, lockSettings);
  if ('value' in found) return found.value as T;
  const lock = await acquire(found);
  const storedMeanwhile = await results.find(key).catch(async (error: unknown) => {
    await lock.release();
    throw error;
  });
  if (!storedMeanwhile) return complete(lock, () => results.runAndStore(lock, work, settings));
  await lock.release();
  return storedMeanwhile.value as T;
}

/**
 * Looks for a stored result once, without the lock. If Redis doesn't reply, the caller goes on to the lock with what is
 * left of its wait, and fails there if the outage lasts.
 */
async function lookFirst(
  results: StoredResults,
  key: LockKey,
  settings: LockSettings,
): Promise<{ readonly value: unknown } | LockSettings> {
  const { signal, waitMs } = settings;
  const started = now();
  let unwatch: (() => void) | undefined;
  const aborted = new Promise<undefined>((resolve) => (unwatch = signal && onAbort(signal, () => resolve(undefined))));
  try {
    return (await Promise.race([results.find(key, true), aborted])) ?? settings;
  } catch (error) {
    if (!(error instanceof LockUnavailableError && error.retryable)) throw error;
    return { ...settings, firstRequestedAt: started, waitMs: waitMs && Math.max(1, waitMs - elapsedSince(started)) };
  } finally {
    unwatch?.();
  }
}
