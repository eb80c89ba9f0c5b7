import { hostname } from 'node:os';
import { backoffDelay } from '../../shared/backoff.js';
import type { RecordedRun } from '../../shared/telemetry.js';
import type { LocalView } from './task-job.js';
import type { TaskState } from './task-ledger.js';
import type { Recovery } from './task-options.js';
import type { TaskProblem } from './task-reporter.js';
import { isRunning, KEPT_RUNS, withoutRunning, type Attempt, type TaskRecord } from './task-record.js';
import { currentPause, isPausedTick, unpausedSpans, type TaskSettings } from './task-settings.js';
import { RETRY_MS } from './task-timing.js';

/** A record this far ahead, in ms, comes from a wrong clock. Trusting it would stop the task until that time. */
const WRONG_CLOCK_MS = 3_600_000;

/** The pauses between the attempts at a tick. */
const BACKOFF = { initialMs: 1_000, maxMs: 60_000 };

/** What to do next about a task. */
export interface Plan {
  /** The record once the problems are reported, and before a run starts. */
  readonly record: TaskRecord;
  readonly problems: readonly TaskProblem[];
  /** The run that `catchUp` and `attempts` call for now. */
  readonly run?: Attempt | undefined;
  /** Whether there's nothing more to do until the next tick. */
  readonly isSettled: boolean;
}

/**
 * Decides what a node that has the task's lock does. Having it means that no run in the record is still valid.
 * @param view undefined if the node doesn't know the schedule.
 */
export function planTask(
  { record: stored, settings }: TaskState,
  view: LocalView | undefined,
  recovery: Recovery | undefined,
  now: number,
): Plan {
  const problems: TaskProblem[] = abandonedIn(stored);
  const isClockWrong = Math.max(stored.tick, stored.since, stored.open?.retryAt ?? 0) > now + WRONG_CLOCK_MS;
  const isPaused = currentPause(settings, now) !== undefined;
  let record = withoutRunning(stored);
  if (view && recovery) record = aligned(record, view, isClockWrong, now);

  if (record.open) {
    const { tick, attempt, attempts = recovery ? 0 : Infinity } = record.open;
    const retryAt = record.open.retryAt ?? now;
    const mayRetry = attempt < (recovery?.attempts ?? 1);
    // A node that allows fewer attempts gives the others time to make theirs.
    const isForOthers = attempt < attempts && (isPaused || now < retryAt + RETRY_MS);
    if ((mayRetry || isForOthers) && !isClockWrong) {
      const run = mayRetry && retryAt <= now && !isPaused ? { tick, attempt: attempt + 1 } : undefined;
      return { record: { ...record, open: { ...record.open, retryAt } }, problems, run, isSettled: false };
    }
    problems.push({ kind: 'exhausted', tick, attempt, cause: undefined });
    const runs = record.runs.map((run) => (isAttempt(run, { tick, attempt }) ? { ...run, exhausted: true } : run));
    record = { ...record, open: undefined, runs };
  }

  if (!view || !recovery) return { record, problems, isSettled: true };
  const next = planTick(record, settings, view, recovery, now);
  return { ...next, problems: [...problems, ...next.problems], run: isPaused ? undefined : next.run };
}

/** Finds the latest tick that nobody has started, and the missed ones before it. */
function planTick(
  record: TaskRecord,
  settings: TaskSettings,
  { schedule, fired }: LocalView,
  { catchUpMs, graceMs }: Recovery,
  now: number,
): Plan {
  // A tick that has fired is real, whatever the record says about the schedule.
  const after = Math.max(record.tick, Math.min(record.since, (fired?.firstTick ?? Infinity) - 1));
  const ticks = unpausedSpans(settings, after, now).map((span) => schedule.last(...span) ?? 0);
  const tick = Math.max(0, ...ticks, fired && !isPausedTick(settings, fired.tick) ? fired.tick : 0);
  if (tick <= after) {
    // Whatever ticks have passed were paused. The record outlives the pause.
    return { record: { ...record, tick: schedule.last(after, now) ?? record.tick }, problems: [], isSettled: true };
  }

  const ageMs = now - tick;
  const mayRun = ageMs < catchUpMs || (tick === fired?.tick && now < fired.startBy);
  // Until then, a node on which it has fired may still start it.
  const isSettled = !mayRun && ageMs >= graceMs;
  const spans = unpausedSpans(settings, after, isSettled ? tick : tick - 1);
  const missed = spans.flatMap((span) => schedule.between(...span) ?? []);
  const last = missed.at(-1);
  return {
    record: last ? { ...record, tick: last.tick, missed: { tick: last.tick, count: last.count } } : record,
    problems: missed.map((range) => ({ kind: 'missed', ...range })),
    run: mayRun ? { tick, attempt: 1 } : undefined,
    isSettled,
  };
}

/** The attempts at a tick that never ended, and that nobody has reported. */
function abandonedIn({ runs, open }: TaskRecord): TaskProblem[] {
  const others = runs.filter((run) => isRunning(run) && !(open && isAttempt(run, open)));
  return [...(open && open.retryAt === undefined ? [open] : []), ...others].flatMap(({ tick, attempt = 1 }) =>
    tick === undefined ? [] : [{ kind: 'abandoned', tick, attempt }],
  );
}

/** Adds what this node knows to the record. */
function aligned(record: TaskRecord, view: LocalView, isClockWrong: boolean, now: number): TaskRecord {
  const schedule = view.schedule.text;
  if (isClockWrong) return { ...record, schedule, since: now, tick: view.started };
  const since = schedule === record.schedule ? Math.max(record.since, view.stoppedAt) : now;
  return { ...record, schedule, since, tick: Math.max(record.tick, view.started) };
}

/** Whether a run is that attempt of the scheduler. */
function isAttempt(run: RecordedRun, { tick, attempt }: Attempt): boolean {
  return run.tick === tick && run.attempt === attempt && run.by === undefined;
}

/** Whether the record shows that some node has started a tick. */
export function hasStarted(record: TaskRecord, tick: number): boolean {
  return record.tick === tick || record.runs.some((run) => run.tick === tick);
}

/**
 * Adds a run that starts now. `by` marks a run by hand.
 * @param attempts set if the tick stays open until an attempt succeeds, or until this many have failed.
 */
export function withStart(
  record: TaskRecord,
  { tick, attempt = 1, by }: Pick<RecordedRun, 'tick' | 'attempt' | 'by'>,
  attempts: number | undefined,
  now: number,
): TaskRecord {
  const ofTick = tick === undefined ? {} : { tick, attempt };
  const run = { at: now, failed: false, host: hostname(), pid: process.pid, ...ofTick, ...(by && { by }) };
  const runs = [run, ...record.runs].slice(0, KEPT_RUNS);
  if (tick === undefined || by) return { ...record, runs };
  const open = attempts === undefined ? record.open : { tick, attempt, attempts };
  return { ...record, runs, open, tick: Math.max(record.tick, tick) };
}

/**
 * Ends the run that {@link withStart} has added. A success settles its tick, also if the run was by hand.
 * @param error undefined for a success.
 */
export function withEnd(record: TaskRecord, error: string | undefined, now: number): TaskRecord {
  const [started, ...earlier] = record.runs;
  if (!started) return record;
  const { open } = record;
  const ended = { ...started, ms: Math.max(0, now - started.at) };
  if (error === undefined) {
    return {
      ...record,
      runs: [ended, ...earlier],
      open: open?.tick === started.tick ? undefined : open,
      tick: Math.max(record.tick, started.tick ?? 0),
      lastSuccess: now,
    };
  }
  const own = open && isAttempt(started, open) ? open : undefined;
  const isLast = own !== undefined && own.attempt >= (own.attempts ?? 1);
  const failed = { ...ended, failed: true, error, ...(isLast && { exhausted: true }) };
  const retry =
    own && !isLast ? { ...own, retryAt: Math.round(now + backoffDelay(own.attempt - 1, BACKOFF)) } : undefined;
  return { ...record, runs: [failed, ...earlier], open: own ? retry : open, lastFailure: failed };
}
