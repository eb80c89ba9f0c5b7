import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeStats } from '../../testkit/sale/node.ts';
import type { Nodes } from '../../testkit/sale/nodes.ts';

/** How long the job is watched; it is due every second. */
export const watchedSeconds = 22;

export interface CronResult {
  /** Seconds in which at least two nodes fired. */
  ticks: number;
  /** In these seconds. */
  runs: number;
  /** How many of these runs were on each node. */
  byNode: number[];
}

/**
 * Watches the scheduled job on all nodes.
 *
 * @param tell called every second
 */
export async function watchCron(nodes: Nodes, tell: (second: number) => void) {
  const first = Math.ceil(Date.now() / 1000) + 1;
  const last = first + watchedSeconds - 1;
  for (let second = first; second <= last; second++) {
    await sleep(second * 1000 + 600 - Date.now());
    tell(second - first);
  }
  return countTicks(await nodes.stats(), first, last);
}

/**
 * @param stats of each node
 * @param first the first second to count, in Unix time
 * @param last the last second to count
 * @returns `wrongTicks` counts the ticks without exactly one run
 */
export function countTicks(
  stats: NodeStats[],
  first: number,
  last: number,
): { result: CronResult; wrongTicks: number } {
  const result: CronResult = { ticks: 0, runs: 0, byNode: stats.map(() => 0) };
  let wrongTicks = 0;
  for (let second = first; second <= last; second++) {
    const byNode = stats.map(({ firings }) => firings.filter(({ at, tick = at }) => secondOf(tick) === second));
    if (byNode.filter((firings) => firings.length > 0).length < 2) continue;
    const runs = byNode.map((firings) => firings.filter(({ ran }) => ran).length);
    const total = runs.reduce((sum, count) => sum + count, 0);
    result.ticks++;
    result.runs += total;
    runs.forEach((count, node) => (result.byNode[node] = (result.byNode[node] ?? 0) + count));
    if (total !== 1) wrongTicks++;
  }
  return { result, wrongTicks };
}

/** The second that a firing was meant for: timers may fire a little early. */
function secondOf(at: number) {
  return Math.floor((at + 20) / 1000);
}
