import { driftOf, now } from '../../shared/clock.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import type { EngineDeps } from '../commands/engine-deps.js';
import type { Lease } from './hold.js';

/** The part of a lease that the wait for replicas may use up before the work starts. */
const NEGLIGIBLE_PART = 0.05;

const EXPIRED = 'its lease expired during the wait for replicas; check their lag, or raise "ttl"';

/** Whether the wait for replicas has left noticeably less than the requested lease. */
export function isWorn(remainingMs: number, leaseMs: number): boolean {
  return remainingMs + driftOf(leaseMs) < (1 - NEGLIGIBLE_PART) * leaseMs;
}

/**
 * Gives a lease its full length again after the wait for replicas. They have the lock, so this doesn't wait for them.
 * @returns false if the lease is gone.
 * @throws LockUnavailableError, also if the lease has expired.
 */
export async function restoreLease(
  { store, withCommandTimeout }: EngineDeps,
  lease: Lease,
  leaseMs: number,
): Promise<boolean> {
  const { key, member, token, share } = lease;
  if (lease.remainingMs > 0) {
    const sentAt = now();
    const [pendingReply] = store.renew([{ key, member, token, leaseMs, share }]);
    const reply = pendingReply && (await withCommandTimeout(key, pendingReply));
    if (reply?.status !== 'renewed') return false;
    lease.onRenewed(sentAt, leaseMs, reply);
  }
  if (lease.remainingMs > 0) return true;
  throw new LockUnavailableError(key, EXPIRED, { summary: EXPIRED });
}
