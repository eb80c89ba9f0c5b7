// A tick that was due has run, or the record explains why not: a pause, a job that was switched off, or a run that was
// still going. Any other tick was missed.
import type { RecordedRun } from '../../../shared/telemetry.js';
import { TICK_WINDOW_MS, type Schedule, type TickRange } from '../ticks/schedule.js';
import type { ScheduleView } from '../ticks/job-tracker.js';
import { latestDeclared, type TaskState } from '../record/record-store.js';
import type { Recovery } from '../task-options.js';
import type { TaskProblem } from '../task-reporter.js';
import type { Attempt, TaskRecord } from '../record/task-record.js';
import { isPausedTick, spansOutside, type Period, type TaskSettings } from '../record/task-settings.js';

/** A record this far ahead, in ms, comes from a wrong clock. Trusting it would stop the task until that time. */
export const WRONG_CLOCK_MS = 3_600_000;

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
 * For a task without `catchUp` and `attempts`: the time up to which all ticks have been accounted for. Only the start
 * of a tick and a check of the record move it on, and both look for missed ticks first. Undefined for a new schedule.
 */
export function accountedUntil(state: TaskState, { text }: Schedule, now: number): number | undefined {
  const { record, settings } = state;
  const { schedule, nextTick, at = 0 } = settings.declared ?? record.declared ?? {};
  const isSame = schedule === text && latestDeclared(state)?.schedule === text;
  if (!isSame || nextTick === undefined || at > now + WRONG_CLOCK_MS) return undefined;
  return Math.max(nextTick - 1, handledUntil(record, now));
}

/** The later ticks of such a task, up to a time, that haven't run and that the record doesn't explain. */
export function unexplainedTicks(
  state: TaskState,
  view: ScheduleView,
  { until, minHoldMs, now }: { until: number; minHoldMs: number; now: number },
): TickRange[] {
  const { record, settings } = state;
  const { schedule } = view;
  const accounted = accountedUntil(state, schedule, now);
  if (accounted !== undefined && schedule.next(accounted) > until) return [];
  const after = Math.max(accounted ?? handledUntil(record, now), view.started, switchedOffUntil(state, view, now));
  const runs = record.runs.flatMap((run) => explainedBy(run, schedule, minHoldMs));
  const spans = spansOutside([...settings.pauses, ...runs], after, until);
  if (accounted !== undefined) return spans.flatMap((span) => schedule.between(...span) ?? []);
  // Of a schedule that a deployment has replaced, only the next tick is known.
  const tick = latestDeclared(state)?.nextTick ?? Infinity;
  const isMissed = tick < view.upSince && spans.some(([from, to]) => from < tick && tick <= to);
  return isMissed ? [{ firstTick: tick, tick, count: 1 }] : [];
}

function handledUntil({ tick, missed }: TaskRecord, now: number): number {
  return Math.max(trusted(tick, now), trusted(missed?.tick, now));
}

/** A run explains its own tick, and those that it or its cooldown kept from starting. */
function explainedBy({ at, ms, abandoned, tick, by }: RecordedRun, schedule: Schedule, minHoldMs: number): Period[] {
  // A `minHold` of up to one period ends before the next tick.
  const skipsTicks = !by && minHoldMs > 0 && minHoldMs > ((tick && schedule.periodAfter(tick)) ?? 0);
  const lastedMs = Math.max(ms ?? (abandoned ? 0 : Infinity), skipsTicks ? minHoldMs : 0);
  return [{ since: at, until: at + lastedMs + 1 }, ...(tick === undefined ? [] : [{ since: tick, until: tick + 1 }])];
}

/** The time up to which the job is known to have been stopped or deleted. */
function switchedOffUntil({ record, settings }: TaskState, view: ScheduleView, now: number): number {
  const stoppedAt = trusted(settings.stoppedAt, now);
  if (stoppedAt <= Math.max(record.since, record.tick)) return Math.max(stoppedAt, view.skippedUntil);
  // It's still stopped after a restart, or it has been created again on a node that was up all the time.
  return Math.max(stoppedAt, view.stoppedAt, stoppedAt > view.upSince ? view.noticedAt : 0);
}

function trusted(at: number | undefined, now: number): number {
  return at === undefined || at > now + WRONG_CLOCK_MS ? 0 : at;
}

/** Notes missed ticks in a record. */
export function withMissed(record: TaskRecord, missed: readonly TickRange[]): Pick<Plan, 'record' | 'problems'> {
  const last = missed.at(-1);
  return {
    record: last ? { ...record, missed: { tick: last.tick, count: last.count } } : record,
    problems: missed.map((range) => ({ kind: 'missed', ...range })),
  };
}

/** With `catchUp` or `attempts`: finds the latest tick that no node has started, and the missed ones before it. */
export function planCatchUp(
  record: TaskRecord,
  settings: TaskSettings,
  { schedule, fired }: ScheduleView,
  { catchUpMs, graceMs }: Recovery,
  now: number,
): Plan {
  // A tick that has fired is real, whatever the record says about the schedule.
  const after = Math.max(record.tick, Math.min(record.since, (fired?.firstTick ?? Infinity) - 1));
  const ticks = spansOutside(settings.pauses, after, now).map((span) => schedule.last(...span) ?? 0);
  const tick = Math.max(0, ...ticks, fired && !isPausedTick(settings, fired.tick) ? fired.tick : 0);
  if (tick <= after) {
    // Every tick that has passed was paused. Those of the last minute stay open, because a node whose clock is behind
    // may still end the pause before them.
    const paused = schedule.last(after, now - TICK_WINDOW_MS);
    return { record: { ...record, tick: paused ?? record.tick }, problems: [], isSettled: true };
  }

  const ageMs = now - tick;
  const isDoneByHand = record.runs.some((run) => run.tick === tick && run.by !== undefined && !run.failed);
  const canRun = !isDoneByHand && (ageMs < catchUpMs || (tick === fired?.tick && now < fired.startBy));
  // During the grace period, a node on which the tick has fired may still start it.
  const isMissed = !isDoneByHand && !canRun && ageMs >= graceMs;
  const spans = spansOutside(settings.pauses, after, isMissed ? tick : tick - 1);
  const missed = spans.flatMap((span) => schedule.between(...span) ?? []);
  return {
    ...withMissed({ ...record, tick: isDoneByHand ? tick : (missed.at(-1)?.tick ?? record.tick) }, missed),
    run: canRun ? { tick, attempt: 1 } : undefined,
    isSettled: isMissed || isDoneByHand,
  };
}

/** Adds what this node knows to the record. */
export function withLocalKnowledge(
  record: TaskRecord,
  settings: TaskSettings,
  view: ScheduleView,
  now: number,
): TaskRecord {
  const since = Math.max(followedSince(record, view, now), switchedOffUntil({ record, settings }, view, now));
  return { ...record, schedule: view.schedule.text, since, tick: Math.max(record.tick, view.started) };
}

/** Since when the record's ticks have been those of this node's schedule. */
function followedSince(
  { schedule: text, since, declared }: TaskRecord,
  { schedule }: ScheduleView,
  now: number,
): number {
  if (text === schedule.text) return since;
  // Another spelling, or another schedule with the same next tick, still owes that tick.
  const isSameTick = declared?.schedule === text && declared.nextTick === schedule.next(declared.at);
  return isSameTick ? Math.max(since, declared.at) : now;
}
