import type { RecordedRun } from '../../shared/telemetry.js';

/** How many runs of a task are remembered. */
export const KEPT_RUNS = 5;

/** How long they stay in the store, in ms. A monthly task is still there after a deployment. */
export const KEPT_MS = 35 * 24 * 3_600_000;

/** One attempt at a tick. */
export interface Attempt {
  readonly tick: number;
  readonly attempt: number;
}

/** What all nodes know about a task. Only the holder of its lock can write it. Times are in ms since 1970. */
export interface TaskRecord {
  /** The schedule's expression and time zone. */
  readonly schedule: string;
  /** Since when that schedule has been running. Earlier ticks never happened. */
  readonly since: number;
  /** The latest tick that was started or reported as missed; 0 if there is none. */
  readonly tick: number;
  /** The attempt that is running, or that has failed and is followed by another at `retryAt`. */
  readonly open?: (Attempt & { readonly retryAt?: number }) | undefined;
  readonly lastSuccess?: number | undefined;
  /** The latest report of missed ticks. */
  readonly missed?: { readonly tick: number; readonly count: number } | undefined;
  /** The latest first. */
  readonly runs: readonly RecordedRun[];
}

/** The record of a task that the store doesn't know. */
export const NO_RECORD: TaskRecord = { schedule: '', since: 0, tick: 0, runs: [] };

/** Reads a stored record. A damaged one counts as lost, so that it can't stop the task for good. */
export function parseRecord(text: string | undefined): TaskRecord {
  const record = parseJson(text) as TaskRecord | null | undefined;
  if (typeof record?.schedule !== 'string') return NO_RECORD;
  const { since, tick, open, lastSuccess = 0 } = record;
  const numbers = [since, tick, lastSuccess, ...(open ? [open.tick, open.attempt, open.retryAt ?? 0] : [])];
  return numbers.every(Number.isFinite) ? { ...record, runs: runsIn(record.runs) } : NO_RECORD;
}

/** Where the dashboard keeps the runs of a task that has no record: with the traces, under a name that is no lock's. */
export function historyKey(key: string): string {
  return `${key}:runs`;
}

/** Reads what is stored under {@link historyKey}. */
export function parseHistory(text: string | undefined): RecordedRun[] {
  return runsIn(parseJson(text));
}

/** When the latest of these runs that succeeded ended. */
export function lastSuccessOf(runs: readonly RecordedRun[]): number | undefined {
  const run = runs.find(({ ms, failed }) => ms !== undefined && !failed);
  return run && run.at + (run.ms ?? 0);
}

function runsIn(list: unknown): RecordedRun[] {
  return Array.isArray(list) ? (list as RecordedRun[]).filter((run) => Number.isFinite(run?.at)) : [];
}

function parseJson(text = 'null'): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
