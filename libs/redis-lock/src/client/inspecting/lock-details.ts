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
  /** The remaining cooldown, in which only `minHold` keeps the key locked, in ms; undefined if there is no cooldown. */
  readonly restMs: number | undefined;
  /** Whether the holder has handed the lock off, and no process has joined it yet. */
  readonly handedOff: boolean;
}

export function toLockDetails({ queued, ...lock }: LockDescription): LockDetails {
  // Protocol 1 allows a lock with shares that has no stored limit, but each waiter stores its own.
  const limit = lock.limit ?? lock.waiters[0]?.share?.limit;
  const { key, restMs, handedOff } = lock;
  const holders = lock.holders.map((holder) => toLockHolding(holder, limit));
  const waiters = lock.waiters.map(toLockWaiter);
  const isClosed = restMs !== undefined || handedOff;
  const mode = holders[0]?.mode ?? waiters[0]?.mode ?? (isClosed ? modeOfLimit(limit) : undefined);
  const kind = mode === 'read' || mode === 'write' ? 'readWrite' : mode;
  const permits = kind === 'semaphore' ? limit : undefined;
  return { key, kind, holders, waiters, waiting: queued, permits, restMs, handedOff };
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

function modeOfLimit(limit: number | undefined): LockMode {
  return modeOf(limit === undefined ? undefined : { permits: 1, limit });
}
