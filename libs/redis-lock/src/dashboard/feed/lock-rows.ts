import type { LockDetails, LockHolding, LockWaiter } from '../../client/inspecting/lock-details.js';
import type { Holder, LockRow, Waiter } from '../frames.js';

/** How many holders a row names. */
const MAX_HOLDERS = 3;

/** How far the end of a lease may seem to move between two looks, in ms, without having moved. */
const JITTER_MS = 500;

/** What else is known about a lock. */
interface RowContext {
  readonly template: string;
  /** How the lock looked before. */
  readonly before: LockRow | undefined;
}

/** A lock, as a page shows it. Nothing changes from one look to the next unless something has happened. */
export function toLockRow(lock: LockDetails, { template, before }: RowContext): LockRow {
  const { key, kind = 'lock', holders, waiters, waiting, permits, restMs, handedOff } = lock;
  const earlier = new Map(before?.holders.map((holder) => [holder.member, holder]));
  const taken = holders.reduce((sum, holder) => sum + holder.permits, 0);
  const restsUntil = restMs === undefined ? undefined : ignoreJitter(Date.now() + restMs, before?.restsUntil);
  return {
    key,
    template,
    kind,
    holders: holders.slice(0, MAX_HOLDERS).map((holder) => toHolder(holder, earlier.get(holder.member))),
    held: holders.length,
    ...(kind === 'semaphore' && { permits: { taken, all: permits } }),
    waiting,
    ...(waiters[0] && { waitingSince: waiters[0].since }),
    ...(restsUntil !== undefined && { restsUntil }),
    handedOff,
  };
}

export function toHolder({ remainingMs, ...holding }: LockHolding, before?: Holder): Holder {
  const until = ignoreJitter(Date.now() + remainingMs, before?.until);
  return { ...holding, until, lease: Math.max(before?.lease ?? 0, remainingMs) };
}

export function toWaiter({ listening, ...waiter }: LockWaiter): Waiter {
  return listening === undefined ? waiter : { ...waiter, listening };
}

/** Answers take their time, so the end of the same lease looks a little different each time. */
function ignoreJitter(time: number, before: number | undefined): number {
  return before !== undefined && Math.abs(time - before) < JITTER_MS ? before : time;
}
