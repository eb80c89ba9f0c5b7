import { DESCRIBED_WAITERS, type DescribedHolder, type DescribedWaiter, type LockDescription } from '../lock-store.js';
import type { ServerDescription } from '../redis/scripts/describe.js';

/** Merges the servers' descriptions of a lock. */
export function mergeDescriptions(key: string, all: readonly ServerDescription[], majority: number): LockDescription {
  const holders = mergeHolders(
    all.flatMap((each) => each.holders),
    majority,
  );
  const waiters = new Map<string, DescribedWaiter>();
  for (const waiter of all.flatMap((each) => each.waiters)) {
    const known = waiters.get(waiter.member);
    if (!known || waiter.since < known.since) waiters.set(waiter.member, waiter);
  }
  // A server may still list a holder as waiting.
  for (const { member } of holders) waiters.delete(member);
  const waiting = [...waiters.values()].sort((one, other) => one.since - other.since);
  const longest = Math.max(...all.map(({ queued }) => queued));
  const cooldowns = all.flatMap(({ restMs }) => restMs ?? []).sort((one, other) => one - other);
  return {
    key,
    holders,
    waiters: waiting.slice(0, DESCRIBED_WAITERS),
    queued: longest > DESCRIBED_WAITERS ? longest : waiting.length,
    limit: undefined,
    restMs: cooldowns[majority - 1],
    handedOff: false,
  };
}

/**
 * Merges the holders that the servers report. A member that a majority reports holds the lock, and the others are only
 * trying to acquire it. If no member has a majority, all are returned: each is trying to acquire the lock, or a server
 * has missed its release.
 *
 * A holder's lease lasts until enough servers are free for another member to get a majority.
 */
export function mergeHolders(reported: readonly DescribedHolder[], majority: number): DescribedHolder[] {
  const byMember = Map.groupBy(reported, ({ member }) => member);
  const holders = [...byMember.values()].map((same) => {
    const sorted = [...same].sort((one, other) => other.remainingMs - one.remainingMs);
    const last = sorted[Math.min(majority, sorted.length) - 1] as DescribedHolder;
    return { ...last, token: Math.max(...same.map(({ token }) => token)), nodes: same.length };
  });
  const holding = holders.filter(({ nodes }) => nodes >= majority);
  return holding.length > 0 ? holding : holders.sort((one, other) => other.nodes - one.nodes);
}
