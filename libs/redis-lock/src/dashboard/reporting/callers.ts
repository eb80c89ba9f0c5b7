import type { ObservedCaller } from '../../engine/observing/monitor.js';
import { MAX_FAIR, MAX_READERS, MAX_WAITS, type Callers, type Waits } from './messages.js';

/**
 * The keys that the callers of a process wait for, those with the most of them first.
 * @param openKeys the keys that come before all others, and whose fair callers are named.
 */
export function toWaits(all: Iterable<ObservedCaller>, openKeys: readonly string[]): Waits[] {
  const waiting = Iterator.from(all).filter(({ waitedMs }) => waitedMs !== undefined);
  const waits = [...Map.groupBy(waiting, ({ key }) => key)].map(([key, callers]): Waits => {
    const describe = openKeys.includes(key) ? sumUpWithFair : sumUp;
    const byPermits = Map.groupBy(callers, ({ permits }) => permits);
    if (byPermits.has(undefined)) return { key, ...describe(callers) };
    const shares = [...byPermits].slice(0, MAX_WAITS).map(([permits, group]) => ({ ...describe(group), permits }));
    return { key, ...sumUp(callers), shares };
  });
  const isOpen = ({ key }: Waits): number => Number(openKeys.includes(key));
  return waits.sort((one, other) => isOpen(other) - isOpen(one) || other.callers - one.callers).slice(0, MAX_WAITS);
}

/** How many callers read under each member of a process. The members with the most of them are preferred. */
export function toReaders(all: Iterable<ObservedCaller>): Record<string, number> {
  const byMember = new Map<string, number>();
  for (const { readsAs } of all) if (readsAs !== undefined) byMember.set(readsAs, (byMember.get(readsAs) ?? 0) + 1);
  return Object.fromEntries([...byMember].sort(([, one], [, other]) => other - one).slice(0, MAX_READERS));
}

function sumUpWithFair(waiting: readonly ObservedCaller[]): Callers {
  const fair = waiting.flatMap(({ queuedAs }) => queuedAs ?? []).slice(0, MAX_FAIR);
  const ordinary = waiting.filter(({ queuedAs }) => queuedAs === undefined);
  return { ...sumUp(waiting), fair, ...(ordinary.length > 0 && { ordinary: sumUp(ordinary) }) };
}

function sumUp(waiting: readonly ObservedCaller[]): Callers {
  const callers = waiting.filter(({ isCandidate }) => !isCandidate);
  const longestMs = callers.reduce((longest, { waitedMs = 0 }) => Math.max(longest, waitedMs), 0);
  return { callers: callers.length, since: Math.round(Date.now() - longestMs) };
}
