import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeStats } from '../../testkit/sale/node.ts';
import type { Nodes } from '../../testkit/sale/nodes.ts';
import { until } from '../../testkit/until.ts';

/** How long the job is watched; it is due every second. */
export const watchedSeconds = 22;
/** A hung run holds the job's lock for a minute at most, which is its `maxHold`. */
const nextRunWithinMs = 90_000;

export interface CronResult {
  /** How often the job was due. */
  ticks: number;
  /** Of these ticks. */
  runs: number;
  /** How many of these runs were on each node. */
  byNode: number[];
  /** On how many nodes the job has fired, whether it then ran or was skipped. */
  firedOn: number;
  /** Ticks without a run that the library has reported as missed. */
  missed: number;
  /** Ticks with neither a run nor a report. */
  lost: number;
  /** Ticks with more than one run. */
  doubled: number;
}

/**
 * Watches the scheduled job on all nodes.
 *
 * @param tell called every second
 */
export async function watchCron(nodes: Nodes, tell: (second: number) => void): Promise<CronResult> {
  const first = Math.ceil(Date.now() / 1000) + 1;
  const last = first + watchedSeconds - 1;
  for (let second = first; second <= last; second++) {
    await sleep(Math.max(0, second * 1000 + 600 - Date.now()));
    tell(second - first);
  }
  // A slow run may still hold up the last ticks. The library runs or reports them before it starts a later one.
  const hasLaterRun = ({ firings }: NodeStats): boolean => firings.some(({ tick = 0 }) => tick > last * 1000);
  await until('the scheduled task runs again', async () => (await nodes.stats()).some(hasLaterRun), nextRunWithinMs);
  return countTicks(await nodes.stats(), first, last);
}

/**
 * @param stats of each node
 * @param first the first second to count, in Unix time
 * @param last the last second to count
 */
export function countTicks(stats: NodeStats[], first: number, last: number): CronResult {
  const ticks = Array.from({ length: last - first + 1 }, (_, index) => (first + index) * 1000);
  const runsByNode = stats.map(({ firings }) => firings.filter(({ tick = 0 }) => ticks.includes(tick)));
  const runs = runsByNode.flat();
  const runsOf = (due: number): number => runs.filter(({ tick }) => tick === due).length;
  const reports = stats.flatMap(({ missed }) => missed);
  const withoutRun = ticks.filter((due) => runsOf(due) === 0);
  const missed = withoutRun.filter((due) => reports.some(({ firstTick, tick }) => firstTick <= due && due <= tick));
  return {
    ticks: ticks.length,
    runs: runs.length,
    byNode: runsByNode.map(({ length }) => length),
    firedOn: stats.filter(({ firings }) => firings.length > 0).length,
    missed: missed.length,
    lost: withoutRun.length - missed.length,
    doubled: ticks.filter((due) => runsOf(due) > 1).length,
  };
}
