import { hostname } from 'node:os';
import type { RecordedRun } from '../../../shared/task-status.js';
import { KEPT_RUNS, type Attempt, type TaskRecord } from './task-record.js';
import { retryDelayAfter, type Recovery } from './task-options.js';

/** A run that is about to start. */
export interface NewRun {
  readonly tick?: number | undefined;
  readonly attempt: number;
  /** The operator's name, for a run by hand. */
  readonly by?: string | undefined;
  readonly byListener?: boolean;
}

/** Whether a run is the given attempt, and wasn't started by hand. */
export function isAttempt(run: RecordedRun, { tick, attempt }: Attempt): boolean {
  return run.tick === tick && run.attempt === attempt && run.by === undefined;
}

/** Whether the record shows that some node has started a tick. */
export function hasStarted(record: TaskRecord, tick: number): boolean {
  return record.tick === tick || record.runs.some((run) => run.tick === tick);
}

/** Whether a listener's rerun of a tick was abandoned. Rerunning such a tick again could loop forever. */
export function hasAbandonedRedo({ runs }: TaskRecord, tick: number | undefined): boolean {
  return runs.some((run) => run.tick === tick && run.byListener && run.abandoned);
}

/**
 * Adds a run that starts now.
 * @param attempts set if the tick stays open until an attempt succeeds, or until this many have failed.
 */
export function withStart(
  record: TaskRecord,
  { tick, attempt, by, byListener }: NewRun,
  attempts: number | undefined,
  now: number,
): TaskRecord {
  const ofTick = tick === undefined ? {} : { tick, attempt, ...(byListener && { byListener }) };
  const run = { at: now, failed: false, host: hostname(), pid: process.pid, ...ofTick, ...(by && { by }) };
  const runs = [run, ...record.runs].slice(0, KEPT_RUNS);
  if (tick === undefined || by) return { ...record, runs };
  const open = attempts === undefined ? record.open : { tick, attempt, attempts };
  return { ...record, runs, open, tick: Math.max(record.tick, tick) };
}

/**
 * Ends the run that {@link withStart} added. A successful run, even one by hand, ends the retries of its tick.
 * @param error undefined for a success.
 */
export function withEnd(
  record: TaskRecord,
  error: string | undefined,
  now: number,
  recovery: Recovery | undefined,
): TaskRecord {
  const [started, ...earlier] = record.runs;
  if (!started) return record;
  const { open } = record;
  const ended = { ...started, ms: Math.max(0, now - started.at) };
  if (error === undefined) {
    return {
      ...record,
      runs: [ended, ...earlier],
      open: open?.tick === started.tick ? undefined : open,
      lastSuccess: now,
    };
  }
  const own = open && isAttempt(started, open) ? open : undefined;
  const isLast = own !== undefined && own.attempt >= (own.attempts ?? 1);
  const failed = { ...ended, failed: true, error, ...(isLast && { exhausted: true }) };
  const retry =
    own && !isLast ? { ...own, retryAt: Math.round(now + retryDelayAfter(own.attempt, recovery)) } : undefined;
  return { ...record, runs: [failed, ...earlier], open: own ? retry : open, lastFailure: failed };
}
