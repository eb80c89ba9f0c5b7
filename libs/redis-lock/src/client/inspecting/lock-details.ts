import { processOf } from '../../shared/process-name.js';
import { modeOf } from '../../engine/model/shares.js';
import type { LockMode, LockHolding, LockWaiter } from '../../shared/lock-members.js';
import type { DescribedHolder, DescribedWaiter, LockDescription } from '../../store/lock-store.js';
import { timeOfToken } from '../../store/layout.js';

/** The holders and waiters of a key. This snapshot may be stale by the time you get it. */
export interface LockDetails {
  readonly key: string;
  /** What kind of lock it is; undefined if the key is free and has no waiters. */
  readonly kind: 'lock' | 'semaphore' | 'readWrite' | undefined;
  /**
   * True if `kind` may be wrong. The store can't always tell a semaphore from a read/write lock that only readers hold.
   * When it can't, `kind` and each holder's `mode` say `semaphore`, although the key may be a read/write lock.
   */
  readonly isKindUnknown?: true;
  /** All holders. Callers of one process that read together are a single holder. */
  readonly holders: readonly LockHolding[];
  /**
   * The first 100 entries of the lock's queue, in order. Callers in the same process can share an entry, so more
   * callers may be waiting than there are entries.
   */
  readonly waiters: readonly LockWaiter[];
  /** The total number of waiters in the queue. */
  readonly waiting: number;
  /**
   * The semaphore's total number of permits, as its latest caller specified it. Undefined for other kinds of lock, or
   * if the number is unknown.
   */
  readonly permits: number | undefined;
  /**
   * The option `minHold` can keep a key locked for a while after its release. This is how much of that time is left, in
   * ms. Undefined if `minHold` isn't keeping the key locked, or if the key has holders.
   *
   * In a semaphore, `minHold` keeps each released permit unavailable separately. The value is then the longest time
   * left for any permit, and other permits may already be free.
   */
  readonly restMs: number | undefined;
  /**
   * How many permits of a semaphore have been released, but are still unavailable because `minHold` hasn't passed.
   * Other permits can have holders at the same time. Absent if there are no such permits.
   */
  readonly restingPermits?: number;
  /**
   * True if the key has no holder, but stays locked until another process takes the lock over. A holder arranges that
   * by calling `serialize({ keep })` and then releasing the lock. The other process takes over by calling `join`.
   */
  readonly handedOff: boolean;
}

export function toLockDetails({ queued, ...lock }: LockDescription): LockDetails {
  // Protocol 1 allows a lock with shares that has no stored limit, but each waiter stores its own.
  const limit = lock.limit ?? lock.waiters[0]?.share?.limit;
  const { key, restMs, restingPermits, handedOff } = lock;
  const holders = lock.holders.map((holder) => toLockHolding(holder, limit));
  const waiters = lock.waiters.map(toLockWaiter);
  const isClosed = restMs !== undefined || handedOff;
  const mode = holders[0]?.mode ?? waiters[0]?.mode ?? (isClosed ? modeOfCooldown(limit, restingPermits) : undefined);
  const kind = mode === 'read' || mode === 'write' ? 'readWrite' : mode;
  const permits = kind === 'semaphore' ? limit : undefined;
  const details: LockDetails = { key, kind, holders, waiters, waiting: queued, permits, restMs, handedOff };
  if (kind !== 'semaphore') return details;
  const isKindUnknown = limit === undefined && holders.every((holder) => holder.permits === 1);
  return { ...details, ...(isKindUnknown && { isKindUnknown }), ...(restingPermits && { restingPermits }) };
}

/**
 * Whether a holder, a cooldown or a hand-off keeps other callers out.
 * @internal
 */
export function isLocked({ holders, restMs, handedOff }: LockDetails): boolean {
  return holders.length > 0 || restMs !== undefined || handedOff;
}

export function toLockHolding({ nodes, ...holder }: DescribedHolder, limit: number | undefined): LockHolding {
  const { member, token, remainingMs, confirmed, permits } = holder;
  const mode = modeOf(permits === undefined ? undefined : { permits, limit: limit ?? permits });
  const since = timeOfToken(token);
  const common = { member, ...processOf(member), since, mode, token, remainingMs, permits: permits ?? 1, confirmed };
  return nodes === undefined ? common : { ...common, nodes };
}

function toLockWaiter({ member, since, share, listening }: DescribedWaiter): LockWaiter {
  const common = { member, ...processOf(member), since, mode: modeOf(share), listening };
  return share ? { ...common, permits: share.permits } : common;
}

function modeOfCooldown(limit: number | undefined, permits: number | undefined): LockMode {
  return modeOf((limit ?? permits) === undefined ? undefined : { permits: permits ?? 1, limit: limit ?? 1 });
}
