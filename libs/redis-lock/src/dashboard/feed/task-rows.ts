import { taskKey } from '../../client/tasks/task-keys.js';
import type { TaskStatus } from '../../client/tasks/task-status.js';
import type { TaskRow, TaskRun, TaskSkip } from '../frames.js';
import type { Report } from '../reporting/messages.js';
import { hasEnded } from '../task-state.js';

/** How many runs of a task a row has. */
const MAX_RUNS = 10;

/** Where a task was skipped: at most this many processes. */
const MAX_SKIPS = 10;

/** How long after a tick its run may take to reach the record, in ms. */
const GRACE_MS = 5_000;

/** A task that was just read from the store, as a page shows it. */
export function toTaskRow({ name, runs, ...status }: TaskStatus): TaskRow {
  const isOverdue = !status.pause && status.nextTick !== undefined && status.nextTick < Date.now() - GRACE_MS;
  return { key: taskKey(name), ...status, isOverdue, runs: runs.slice(0, MAX_RUNS), skipped: [] };
}

/**
 * All tasks by key: those in the store, with what processes report on top. Reports are newer than a paced read, and are
 * all there is on a store without records. A task that nobody reports keeps its row.
 */
export function mergeTaskRows(stored: ReadonlyMap<string, TaskRow>, reports: readonly Report[]): Map<string, TaskRow> {
  const byKey = new Map(stored);
  const reported = new Map<string, TaskRow[]>();
  for (const row of reports.flatMap(({ tasks }) => tasks)) {
    reported.set(row.key, [...(reported.get(row.key) ?? []), row]);
  }
  for (const [key, rows] of reported) byKey.set(key, mergeRow(key, stored.get(key), rows));
  return byKey;
}

function mergeRow(key: string, stored: TaskRow | undefined, reported: readonly TaskRow[]): TaskRow {
  const rows = stored ? [...reported, stored] : reported;
  const runs = latestRuns(rows.flatMap((row) => row.runs));
  const skips = reported.flatMap(({ skipped }) => skipped).filter((skip) => !isFromRunner(skip, runs));
  return {
    ...stored,
    key,
    runs,
    lastSuccess: Math.max(...rows.map(({ lastSuccess }) => lastSuccess ?? 0)) || undefined,
    missed: rows.flatMap(({ missed }) => missed ?? []).sort((one, other) => other.tick - one.tick)[0],
    skipped: skips.sort((one, other) => other.at - one.at).slice(0, MAX_SKIPS),
  };
}

/** The latest runs, each of them once: several processes know the same ones. Of two versions, the later one wins. */
function latestRuns(runs: readonly TaskRun[]): TaskRun[] {
  // A process may not have heard yet that a run is over.
  const endedLast = runs.toSorted((one, other) => Number(hasEnded(one)) - Number(hasEnded(other)));
  const unique = new Map(endedLast.map((run) => [`${run.at} ${run.host} ${run.pid}`, run]));
  return [...unique.values()].sort((one, other) => other.at - one.at).slice(0, MAX_RUNS);
}

/** Whether the process has run the last tick. It skipped an earlier one then, or found the lock taken by its own run. */
function isFromRunner({ host, pid, at, code }: TaskSkip, runs: readonly TaskRun[]): boolean {
  const last = runs.find(({ by }) => by === undefined);
  const ofLastTick = runs.filter((run) => run === last || (run.tick !== undefined && run.tick === last?.tick));
  return ofLastTick.some((run) => run.host === host && run.pid === pid && (code === 'LOCK_BUSY' || at <= run.at));
}
