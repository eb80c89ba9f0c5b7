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
   * True if the store can't tell whether this key is a semaphore or a read/write lock that only readers hold. In that
   * case, `kind` and each holder's `mode` say `semaphore`, which may be wrong.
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
   * How much longer the option `minHold` keeps the key locked after its release, in ms. Undefined if `minHold` isn't
   * keeping the key locked, or if the key has holders. For a semaphore, it's the longest such time among its permits,
   * and other permits may be free.
   */
  readonly restMs: number | undefined;
  /**
   * How many permits of a semaphore have been released, but are still unavailable because `minHold` hasn't passed.
   * Other permits can have holders at the same time. Absent if there are no such permits.
   */
  readonly restingPermits?: number;
  /**
   * True if the key has no holder, but stays locked for another process to join. That happens when the holder has
   * called `serialize({ keep })` and released the lock, and no process has called `join` yet.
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
