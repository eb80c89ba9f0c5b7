import type { LockClient } from '../client/lock-client.js';
import { LockKey } from '../client/key/lock-key.js';
import { LockArgumentError } from '../shared/lock.errors.js';
import { coreOf } from '../client/core-of.js';

/**
 * A test helper that makes a holder lose its lock, as a Redis failover would. The lock is removed from the store, so
 * the next caller gets it. Once the promise resolves, the holder's `signal` has aborted, and the holder's `locks.run`
 * call will throw LockLostError with the reason `taken`.
 * @param locks the client that holds the key, in memory or on Redis.
 * @throws LockArgumentError if this client doesn't hold the key, LockUnavailableError.
 * @example
 * ```ts
 * await locks.run('report', async ({ signal }) => {
 *   await makeLost(locks, 'report');
 *   signal.throwIfAborted();
 * });
 * ```
 */
export async function makeLost(locks: LockClient, key: string | LockKey): Promise<void> {
  const name = LockKey.of(key);
  const { engine, deps } = coreOf(locks, 'makeLost');
  const leases = engine.holdsOf(name).map(({ lease }) => lease);
  for (const lease of leases) {
    const { key: text, member, token, share } = lease;
    await deps.store.release({ key: text, member, token, share, minHoldMs: 0 });
    // The lease may have been handed over in the meantime.
    lease.hold?.lose('taken');
  }
  if (leases.length > 0) return;
  throw new LockArgumentError(
    `makeLost: this client does not hold lock "${name.text}". Call it while the locked work is running.`,
    name.text,
  );
}
