import { GRANT_CONFIRM_MS, RESERVED_SHARE_TOKENS, type ReplicaDemand, type Share } from '../../store/lock-store.js';
import { reservedAfter } from '../../store/token-rationing.js';
import type { Hold, Lease } from './hold.js';
import { leaseOf, type LockSettings } from '../model/settings.js';
import { time } from '../../shared/time.js';

/** How long a process may keep handing a lock over to its own callers, in ms. Other processes may be waiting for it. */
const HAND_OVER_MS = 50;

/**
 * Whether a holder may hand its lease over to a waiter of its own process, without the store. Both must have asked for
 * the same lease, share and replicas, and neither may use `minHold`. The lease must be renewed, must not have been
 * extended beyond that or be about to, and must not have been offered to others to join. The limits on count and time
 * let other processes in.
 */
export function canHandOver(
  { lease, settings: from, minHoldMs, pendingExtensions: extending }: Hold,
  to: LockSettings,
): boolean {
  return (
    minHoldMs === 0 &&
    extending === 0 &&
    !lease.serialized &&
    isSameShare(lease.share, to.share) &&
    lease.handOvers < reservedAfter(lease) &&
    isReusable(lease, from, to) &&
    time.now() - lease.acquiredAt.monotonic < HAND_OVER_MS
  );
}

/** Whether a reader may share the lease of another reader in its process that asked for it before. */
export function canShareLease(lease: Lease, from: LockSettings, to: LockSettings): boolean {
  return from.minHoldMs === 0 && lease.handOvers < RESERVED_SHARE_TOKENS && isReusable(lease, from, to);
}

function isReusable(lease: Lease, from: LockSettings, to: LockSettings): boolean {
  return (
    from.renew !== false &&
    from.renew === to.renew &&
    from.ttlMs === to.ttlMs &&
    isSameDemand(from.replicas, to.replicas) &&
    to.minHoldMs === 0 &&
    lease.remainingMs > lease.leaseMs / 2 &&
    (lease.leaseMs <= to.ttlMs || !lease.confirmed)
  );
}

function isSameShare(one: Share | undefined, other: Share | undefined): boolean {
  return one?.permits === other?.permits && one?.limit === other?.limit;
}

function isSameDemand(one: ReplicaDemand | undefined, other: ReplicaDemand | undefined): boolean {
  return one?.ack === other?.ack && one?.timeoutMs === other?.timeoutMs;
}

/**
 * Whether a lease fits the next caller. It may have been requested by a caller that has since left.
 * @param longestRequestedMs the longest lease that anybody requested for it.
 */
export function fitsNextCaller(lease: Lease, next: LockSettings, longestRequestedMs: number): boolean {
  const isAcknowledged = !next.replicas || isSameDemand(lease.replicas, next.replicas);
  return isAcknowledged && !isTooLong(lease, longestRequestedMs, leaseOf(next));
}

/**
 * Whether a lease was requested by somebody else, for longer. A confirmed grant always lasts at least as long as it
 * promised.
 */
function isTooLong({ confirmed, leaseMs }: Lease, longestRequestedMs: number, wantedMs: number): boolean {
  return confirmed && longestRequestedMs > wantedMs && leaseMs > Math.max(wantedMs, GRANT_CONFIRM_MS);
}
