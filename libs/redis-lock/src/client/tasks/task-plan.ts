import type { Recovery } from './task-options.js';
import type { Attempt, TaskRecord } from './task-record.js';
import type { TaskProblem } from './task-problems.js';
import { lastTick, scheduleText, ticksBetween } from './tick-range.js';
import type { CronTimeLike } from './tick.js';

/** A record this far ahead, in ms, comes from a wrong clock. Trusting it would stop the task until that time. */
const WRONG_CLOCK_MS = 3_600_000;

/** What one node has seen of a schedule. Times are in ms since 1970. */
export interface LocalView {
  readonly cron: CronTimeLike;
  /** The first and last tick that fired here and aren't in the record yet. The last may start until `startBy`. */
  fired?: { readonly firstTick: number; readonly tick: number; readonly startBy: number } | undefined;
  /** The latest tick whose lock showed that a node had started it, which may be one that keeps no record. */
  started: number;
  /** When a tick last passed while the job was stopped. */
  stoppedAt: number;
}

/** What to do next about a task. */
export interface Plan {
  /** The record once the problems are reported, and before the run starts. */
  readonly record: TaskRecord;
  readonly problems: readonly TaskProblem[];
  readonly run?: Attempt | undefined;
  /** Whether there's nothing more to do until the next tick. */
  readonly isSettled: boolean;
}

/** Decides what a node that has the task's lock does. Having it means that no run in the record is still valid. */
export function planTask(
  stored: TaskRecord,
  view: LocalView,
  { catchUpMs, attempts, graceMs }: Recovery,
  now: number,
): Plan {
  const { cron, fired } = view;
  const problems: TaskProblem[] = [];
  let record = aligned(stored, view, now);

  if (record.open) {
    const { tick, attempt, retryAt } = record.open;
    if (retryAt === undefined) problems.push({ kind: 'abandoned', tick, attempt });
    if (attempt < attempts) {
      const open = { tick, attempt, retryAt: retryAt ?? now };
      const run = open.retryAt <= now ? { tick, attempt: attempt + 1 } : undefined;
      return { record: { ...record, open }, problems, run, isSettled: false };
    }
    problems.push({ kind: 'exhausted', tick, attempt, cause: undefined });
    const runs = record.runs.map((run) =>
      run.tick === tick && run.attempt === attempt ? { ...run, exhausted: true } : run,
    );
    record = { ...record, open: undefined, runs };
  }

  // A tick that has fired is real, whatever the record says about the schedule.
  const after = Math.max(record.tick, Math.min(record.since, (fired?.firstTick ?? Infinity) - 1));
  const tick = Math.max(lastTick(cron, after, now) ?? 0, fired?.tick ?? 0);
  if (tick <= after) return { record, problems, isSettled: true };

  const ageMs = now - tick;
  const mayRun = ageMs < catchUpMs || (tick === fired?.tick && now < fired.startBy);
  // Until then, a node on which it has fired may still start it.
  const isSettled = !mayRun && ageMs >= graceMs;
  const missed = ticksBetween(cron, after, isSettled ? tick : tick - 1);
  if (missed) {
    problems.push({ kind: 'missed', ...missed });
    record = { ...record, tick: missed.tick, missed: { tick: missed.tick, count: missed.count } };
  }
  return { record, problems, run: mayRun ? { tick, attempt: 1 } : undefined, isSettled };
}

/** Marks the runs that never ended. Only the holder of the task's lock knows that they never will. */
export function withoutRunning(record: TaskRecord): TaskRecord {
  const runs = record.runs.map((run) => (run.ms === undefined ? { ...run, failed: true, abandoned: true } : run));
  return { ...record, runs };
}

/** Adds what this node knows to the record. */
function aligned(stored: TaskRecord, { cron, started, stoppedAt }: LocalView, now: number): TaskRecord {
  const record = withoutRunning(stored);
  const schedule = scheduleText(cron);
  if (Math.max(record.tick, record.since, record.open?.retryAt ?? 0) > now + WRONG_CLOCK_MS) {
    return { ...record, schedule, since: now, tick: started, open: undefined };
  }
  const since = schedule === record.schedule ? Math.max(record.since, stoppedAt) : now;
  return { ...record, schedule, since, tick: Math.max(record.tick, started) };
}
