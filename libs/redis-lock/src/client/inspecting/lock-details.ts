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
   * Set if the store no longer knows whether the holders are readers or have one permit each. `kind` and their `mode`
   * then say `semaphore`.
   */
  readonly isKindUnknown?: true;
  /** All holders. Callers of one process that read together are a single holder. */
  readonly holders: readonly LockHolding[];
  /** The first 100 waiters, in queue order. One waiter can stand for many callers of its process. */
  readonly waiters: readonly LockWaiter[];
  /** The total number of waiters in the queue. */
  readonly waiting: number;
  /**
   * How many permits a semaphore has, as its latest caller saw it; undefined for other kinds of lock, or if the number
   * is unknown.
   */
  readonly permits: number | undefined;
  /**
   * The remaining `minHold` cooldown, in ms; undefined if there is none, or if the key has holders. With permits, it's
   * the longest, and others may be free.
   */
  readonly restMs: number | undefined;
  /** How many of a semaphore's permits are in their cooldown, also beside holders; absent if none is. */
  readonly restingPermits?: number;
  /** Whether the holder has handed the lock off, and no process has joined it yet. */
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
