import { driftOf, now } from '../../shared/clock.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import type { EngineDeps } from '../commands/engine-deps.js';
import type { Lease } from '../holding/hold.js';
import type { Demand } from './member.js';
import type { Member } from './member.js';

/** The fraction of the requested lease that must be left when a repeated attempt finds that it already has the lock. */
const MIN_LEASE_FRACTION = 0.7;

/** Whether work may start under a lease as it is. If not, the lease is renewed first. */
export function canStartWork({ confirmed, leaseMs }: Lease, { shortestRequestedMs }: Member, demand: Demand): boolean {
  if (demand.replicas) return false;
  if (confirmed && leaseMs >= demand.leaseMs) return true;
  if (demand.needsConfirmation) return false;
  return !confirmed || (shortestRequestedMs >= demand.leaseMs && leaseMs > MIN_LEASE_FRACTION * demand.leaseMs);
}

/**
 * Confirms a lease before any work starts under it, and sets its length.
 * @returns false if the lease is gone.
 * @throws LockUnavailableError
 */
export async function confirmLease(
  { store, settings, withCommandTimeout }: EngineDeps,
  lease: Lease,
  { leaseMs, replicas }: Demand,
): Promise<boolean> {
  const { key, member, token, share } = lease;
  const tooShort = 'its lease expired before the reply arrived; raise "ttl"';
  // The allowance for drift uses up the whole lease, so there's nothing to confirm.
  if (leaseMs <= driftOf(leaseMs)) throw new LockUnavailableError(key, tooShort);
  const sentAt = now();
  const [pendingReply] = store.renew([{ key, member, token, leaseMs, share, replicas }]);
  const limitMs = settings.commandTimeoutMs + (replicas?.timeoutMs ?? 0);
  const reply = pendingReply && (await withCommandTimeout(key, pendingReply, limitMs));
  if (reply?.status !== 'renewed') return false;
  lease.onRenewed(sentAt, reply);
  lease.replicas = replicas;
  if (lease.remainingMs > 0) return true;
  throw new LockUnavailableError(key, tooShort);
}
