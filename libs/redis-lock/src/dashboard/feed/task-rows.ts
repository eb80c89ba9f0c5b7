import { taskKey } from '../../client/tasks/data/task-keys.js';
import { assessTask } from '../../client/tasks/control/task-health.js';
import { isRunning } from '../../client/tasks/data/task-record.js';
import type { TaskStatus, RecordedRun } from '../../shared/task-status.js';
import type { TaskRow, TaskSkip } from '../frames.js';
import type { Report, ReportedTask } from '../reporting/messages.js';

/** How many runs of a task a row has. */
const MAX_RUNS = 10;

/** The most skipping processes that a row lists. */
const MAX_SKIPS = 10;

/** Converts a task that was just read from the store to its row. */
export function toTaskRow({ name, ...status }: TaskStatus): TaskRow {
  return { key: taskKey(name), ...status, skipped: [] };
}

/**
 * Returns all tasks by key: the stored rows, merged with what processes report. Reports are newer than the rate-limited
 * reads, and are the only source on a store without records. A task that no process reports keeps its stored row.
 * @param isMissing whether the store lacks a task. Its processes report a removed one as an empty row. Any other is
 * kept, since the store may have lost or refused its record.
 */
export function mergeTaskRows(
  stored: ReadonlyMap<string, TaskRow>,
  reports: readonly Report[],
  isMissing: (key: string) => boolean = () => false,
): Map<string, TaskRow> {
  const exists = ({ key, runs, skipped }: ReportedTask): boolean => runs.length + skipped.length > 0 || !isMissing(key);
  const byKey = new Map(stored);
  const reported = Map.groupBy(
    reports.flatMap(({ tasks }) => tasks.filter(exists)),
    ({ key }) => key,
  );
  for (const [key, rows] of reported) byKey.set(key, mergeRow(key, stored.get(key), rows));
  for (const [key, row] of byKey) byKey.set(key, { ...row, runs: row.runs.slice(0, MAX_RUNS) });
  return byKey;
}

function mergeRow(key: string, stored: TaskRow | undefined, reported: readonly ReportedTask[]): TaskRow {
  const rows = stored ? [...reported, stored] : reported;
  const runs = latestRuns(rows.flatMap((row) => row.runs));
  const skips = reported.flatMap(({ skipped }) => skipped).filter((skip) => !isFromRunner(skip, runs));
  const row = {
    ...stored,
    key,
    runs,
    lastSuccess: Math.max(...rows.map(({ lastSuccess }) => lastSuccess ?? 0)) || undefined,
    missed: rows.flatMap(({ missed }) => missed ?? []).sort((one, other) => other.tick - one.tick)[0],
    skipped: skips.sort((one, other) => other.at - one.at).slice(0, MAX_SKIPS),
  };
  return { ...row, health: assessTask(row, stored?.health) };
}

/** The latest runs without duplicates, since several processes report the same ones. An ended version of a run wins. */
function latestRuns(runs: readonly RecordedRun[]): RecordedRun[] {
  // A process may not know yet that a run has ended.
  const endedLast = runs.toSorted((one, other) => Number(isRunning(other)) - Number(isRunning(one)));
  const unique = new Map(endedLast.map((run) => [`${run.at} ${run.host} ${run.pid}`, run]));
  return [...unique.values()].sort((one, other) => other.at - one.at);
}

/**
 * Whether the skip is from the process that ran the last tick: it skipped an earlier tick, or its own run held the
 * lock.
 */
function isFromRunner({ host, pid, at, code }: TaskSkip, runs: readonly RecordedRun[]): boolean {
  const last = runs.find(({ by }) => by === undefined);
  const ofLastTick = runs.filter((run) => run === last || (run.tick !== undefined && run.tick === last?.tick));
  return ofLastTick.some((run) => run.host === host && run.pid === pid && (code === 'LOCK_BUSY' || at <= run.at));
}
