import { taskKey } from '../../client/tasks/task-keys.js';
import type { TaskStatus } from '../../client/tasks/control/task-status.js';
import type { TaskRow, TaskRun, TaskSkip } from '../frames.js';
import type { Report } from '../reporting/messages.js';
import { hasEnded } from '../task-state.js';

/** How many runs of a task a row has. */
const MAX_RUNS = 10;

/** The most skipping processes that a row lists. */
const MAX_SKIPS = 10;

/** How long after a tick its run may take to reach the record, in ms. */
const GRACE_MS = 5_000;

/** Converts a task that was just read from the store to its row. */
export function toTaskRow({ name, runs, ...status }: TaskStatus): TaskRow {
  const isOverdue = !status.pause && status.nextTick !== undefined && status.nextTick < Date.now() - GRACE_MS;
  return { key: taskKey(name), ...status, isOverdue, runs: runs.slice(0, MAX_RUNS), skipped: [] };
}

/**
 * Returns all tasks by key: the stored rows, merged with what processes report. Reports are newer than the rate-limited
 * reads, and are the only source on a store without records. A task that no process reports keeps its stored row.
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

/** The latest runs without duplicates, since several processes report the same ones. An ended version of a run wins. */
function latestRuns(runs: readonly TaskRun[]): TaskRun[] {
  // A process may not know yet that a run has ended.
  const endedLast = runs.toSorted((one, other) => Number(hasEnded(one)) - Number(hasEnded(other)));
  const unique = new Map(endedLast.map((run) => [`${run.at} ${run.host} ${run.pid}`, run]));
  return [...unique.values()].sort((one, other) => other.at - one.at).slice(0, MAX_RUNS);
}

/**
 * Whether the skip is from the process that ran the last tick: it skipped an earlier tick, or its own run held the
 * lock.
 */
function isFromRunner({ host, pid, at, code }: TaskSkip, runs: readonly TaskRun[]): boolean {
  const last = runs.find(({ by }) => by === undefined);
  const ofLastTick = runs.filter((run) => run === last || (run.tick !== undefined && run.tick === last?.tick));
  return ofLastTick.some((run) => run.host === host && run.pid === pid && (code === 'LOCK_BUSY' || at <= run.at));
}
