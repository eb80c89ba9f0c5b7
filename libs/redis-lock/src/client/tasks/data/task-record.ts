import type { RecordedRun } from '../../../shared/task-status.js';
import { parseJson } from '../../../shared/parse-json.js';
import { isTime } from '../../../shared/shapes.js';

/** How many runs of a task are remembered. */
export const KEPT_RUNS = 20;

/** How long a record stays in the store, in ms. Long enough for a monthly task's record to survive a deployment. */
export const KEPT_MS = 35 * 24 * 3_600_000;

/** One attempt at a tick. */
export interface Attempt {
  readonly tick: number;
  readonly attempt: number;
}

/** A task's schedule as one node has declared it. Times are in ms since 1970. */
export interface Declared {
  readonly at: number;
  /** Names the task's code: `Jobs.report`. */
  readonly called?: string | undefined;
  /** Undefined if the node doesn't know the schedule. */
  readonly schedule?: string | undefined;
  readonly nextTick?: number | undefined;
}

/** A task's runs, shared by all nodes. Only the holder of the task's lock can write it. Times are in ms since 1970. */
export interface TaskRecord {
  /** The schedule whose ticks `catchUp` and `attempts` follow; empty if no node with either has seen the task. */
  readonly schedule: string;
  /** When `schedule` took effect. Earlier ticks don't count as missed. */
  readonly since: number;
  /** The latest tick that was started, paused or reported as missed; 0 if there is none. */
  readonly tick: number;
  /**
   * With `catchUp` or `attempts`: the attempt that is running, or that has failed and will be retried at `retryAt`.
   * `attempts` is the limit on the node that started the attempt.
   */
  readonly open?: (Attempt & { readonly attempts?: number | undefined; readonly retryAt?: number }) | undefined;
  readonly lastSuccess?: number | undefined;
  readonly lastFailure?: RecordedRun | undefined;
  /** The latest report of missed ticks. */
  readonly missed?: { readonly tick: number; readonly count: number } | undefined;
  /** The latest run comes first. */
  readonly runs: readonly RecordedRun[];
  readonly declared?: Declared | undefined;
}

/** The record of a task that the store doesn't know. */
export const NO_RECORD: TaskRecord = { schedule: '', since: 0, tick: 0, runs: [] };

/** Parses a stored record. A corrupt record counts as missing, so that it can't block the task forever. */
export function parseRecord(text: string | undefined): TaskRecord | undefined {
  const record = parseJson(text) as TaskRecord | null | undefined;
  if (typeof record?.schedule !== 'string') return undefined;
  const { since, tick, open, lastSuccess = 0, lastFailure, missed, declared } = record;
  const numbers = [since, tick, lastSuccess, ...(open ? [open.tick, open.attempt, open.retryAt ?? 0] : [])];
  if (!numbers.every(isTime)) return undefined;
  return {
    ...record,
    runs: parseRuns(record.runs),
    lastFailure: parseRuns([lastFailure])[0],
    missed: isTime(missed?.tick) ? missed : undefined,
    declared: parseDeclared(declared),
  };
}

/** Reads a list of runs that is stored without a record; undefined if there are none. */
export function parseHistory(text: string | undefined): TaskRecord | undefined {
  const runs = parseRuns(parseJson(text));
  const success = runs.find(({ ms, failed }) => ms !== undefined && !failed);
  const lastSuccess = success && success.at + (success.ms ?? 0);
  return runs.length > 0 ? { ...NO_RECORD, runs, lastSuccess } : undefined;
}

/**
 * Marks unfinished runs as abandoned. Only a caller that holds the task's lock, or finds it free, can be sure that
 * those runs will never finish.
 */
export function markAbandoned(record: TaskRecord): TaskRecord {
  const running = record.runs.findIndex(isRunning);
  if (running < 0) return record;
  const runs = record.runs.map((run) => (isRunning(run) ? { ...run, failed: true, abandoned: true } : run));
  return { ...record, runs, lastFailure: runs[running] };
}

export function isSameRecord(one: TaskRecord, other: TaskRecord): boolean {
  return one === other || JSON.stringify(one) === JSON.stringify(other);
}

export function isRunning({ ms, abandoned }: RecordedRun): boolean {
  return ms === undefined && !abandoned;
}

export function parseDeclared(value: Declared | undefined): Declared | undefined {
  const isValid = isTime(value?.at) && typeof (value.schedule ?? '') === 'string' && isTime(value.nextTick ?? 0);
  return isValid ? value : undefined;
}

function parseRuns(list: unknown): RecordedRun[] {
  return Array.isArray(list) ? (list as RecordedRun[]).filter((run) => isTime(run?.at) && isTime(run.tick ?? 0)) : [];
}
