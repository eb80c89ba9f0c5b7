import type { LockRow } from '../../src/dashboard/frames.js';

/** A lock is flagged once its callers have lost this much time in total: 12 of them for 5 s, or one for a minute. */
const MAX_LOST_MS = 60_000;
/** Shorter waits are normal, however many callers there are. */
const MIN_BLOCKED_MS = 5_000;

/** How long the first caller has waited for a lock. */
export function waitedFor({ waiting, waitingSince }: LockRow, now: number): number {
  return waiting === 0 || waitingSince === undefined ? 0 : Math.max(0, now - waitingSince);
}

/** How long a lock's oldest holder has held it. */
export function heldFor({ holders }: LockRow, now: number): number {
  return Math.max(0, ...holders.map(({ since }) => now - since));
}

/**
 * How long a lock has blocked its callers. With a stuck holder that's longer than any of them has waited, because they
 * time out after a few seconds and new ones arrive.
 */
function blockedFor(row: LockRow, now: number): number {
  if (row.waiting === 0) return 0;
  const latest = Math.max(...row.holders.map(({ since }) => since));
  return Math.max(waitedFor(row, now), row.holders.length === 0 ? 0 : now - latest);
}

const lostTime = (row: LockRow, now: number) => row.waiting * blockedFor(row, now);

export function hasLongWaits(row: LockRow, now: number): boolean {
  return blockedFor(row, now) >= MIN_BLOCKED_MS && lostTime(row, now) >= MAX_LOST_MS;
}

/** The locks that have cost their callers too much time, the worst first. */
export function findLongWaits(rows: Iterable<LockRow>, now: number): readonly LockRow[] {
  return [...rows].filter((row) => hasLongWaits(row, now)).sort((a, b) => lostTime(b, now) - lostTime(a, now));
}
