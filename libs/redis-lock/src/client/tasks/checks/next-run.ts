import { TICK_WINDOW_MS, type TickRange } from '../ticks/schedule.js';
import type { ScheduleView } from '../ticks/job-tracker.js';
import { BRIEF_LOCK, latestDeclared, type TaskState } from '../record/record-store.js';
import type { DueRun } from '../task-locks.js';
import type { Recovery } from '../task-options.js';
import type { Skipped, TaskProblem } from '../task-reporter.js';
import { isRunning, markAbandoned, type TaskRecord, type Attempt } from '../record/task-record.js';
import { hasStarted, isAttempt, wasRedone, type NewRun } from '../record/recorded-runs.js';
import { currentPause, isPausedTick, spansOutside, type TaskSettings } from '../record/task-settings.js';
import { RETRY_MS } from '../ticks/tick-timing.js';
import { unexplainedTicks, WRONG_CLOCK_MS, switchedOffUntil } from './missed-ticks.js';

/** What to do next about a task. */
interface Plan {
  /** The record once the problems are reported, and before a run starts. */
  readonly record: TaskRecord;
  readonly problems: readonly TaskProblem[];
  /** The run that `catchUp` and `attempts` call for now. */
  readonly run?: Attempt | undefined;
  /** Whether there's nothing more to do until the next tick. */
  readonly isSettled: boolean;
}

/**
 * Detects missed ticks, abandoned runs and due retries, and decides which run to start. It assumes that the node holds
 * the task's lock, so no run in the record can still be in progress.
 * @param view undefined if the node doesn't know the schedule.
 * @param starting the tick that this node is about to start, after which no earlier one will.
 */
export function planTask(
  { record: stored, settings }: TaskState,
  view: ScheduleView | undefined,
  { recovery, minHoldMs }: { readonly recovery: Recovery | undefined; readonly minHoldMs: number },
  now: number,
  starting?: number,
): Plan {
  const problems: TaskProblem[] = findAbandoned(stored);
  // A retry may be due much later than the failure that set its time.
  const failedAt = Math.min(stored.open?.retryAt ?? 0, stored.lastFailure?.at ?? Infinity);
  const isClockWrong = Math.max(stored.tick, stored.since, failedAt) > now + WRONG_CLOCK_MS;
  const isPaused = currentPause(settings, now) !== undefined;
  let record = markAbandoned(stored);
  const addMissed = (known: ScheduleView, before: TaskRecord, until: number): void => {
    const found = withMissed(record, unexplainedTicks({ record: before, settings }, known, { until, minHoldMs, now }));
    record = found.record;
    problems.push(...found.problems);
  };
  if (view && recovery) {
    const before = record;
    record = withLocalKnowledge(isClockWrong ? { ...record, since: now, tick: 0 } : record, settings, view, now);
    // Ticks from before the task had these options or this schedule aren't caught up.
    if (record.schedule !== before.schedule) addMissed(view, before, Math.min(record.since, now - BRIEF_LOCK.ttlMs));
  } else if (view) addMissed(view, record, starting === undefined ? now - TICK_WINDOW_MS : starting - 1);

  if (record.open) {
    const { tick, attempt, attempts = recovery ? 0 : Infinity } = record.open;
    const retryAt = record.open.retryAt ?? now;
    const canRetry = attempt < (recovery?.attempts ?? 1);
    // A node that allows fewer attempts gives the others time to make theirs.
    const isForOthers = attempt < attempts && (isPaused || now < retryAt + RETRY_MS);
    if ((canRetry || isForOthers) && !isClockWrong) {
      const run = canRetry && retryAt <= now && !isPaused ? { tick, attempt: attempt + 1 } : undefined;
      return { record: { ...record, open: { ...record.open, retryAt } }, problems, run, isSettled: false };
    }
    problems.push({ kind: 'exhausted', tick, attempt, cause: undefined });
    const runs = record.runs.map((run) => (isAttempt(run, { tick, attempt }) ? { ...run, exhausted: true } : run));
    record = { ...record, open: undefined, runs };
  }

  if (!view || !recovery) return { record, problems, isSettled: true };
  const next = planCatchUp(record, settings, view, recovery, now);
  return { ...next, problems: [...problems, ...next.problems], run: isPaused ? undefined : next.run };
}

/** Chooses the run that a call starts once it holds the task's lock, or the reason to skip the call. */
export function chooseRun(
  { tick, by, byListener, attempt = 1 }: DueRun,
  { record, settings }: TaskState,
  { run }: Plan,
  { recovery, hasRecord, now }: { recovery: Recovery | undefined; hasRecord: boolean; now: number },
): NewRun | Skipped {
  // While a listener's run waited, a retry or a late call may have done its tick.
  const isDone =
    tick !== undefined && record.runs.some((each) => each.tick === tick && !each.failed && !isRunning(each));
  if (by)
    return byListener && (isDone || wasRedone(record, tick))
      ? { takenTick: tick }
      : { tick, by, byListener, attempt: 1 };
  if (currentPause(settings, now)) return { isPaused: true };
  if (tick === undefined) return { attempt: 1 };
  // A retry comes first. Any other tick needs its own lock.
  if (run && (run.attempt > 1 || (run.tick === tick && attempt === 1))) return run;
  if (isPausedTick(settings, tick)) return { isPaused: true };
  if (recovery) return { takenTick: record.tick >= tick ? tick : undefined };
  // A report of the tick as missed doesn't stop a late call, but a run by hand that has followed the report does.
  return hasRecord && hasStarted(record, tick) ? { takenTick: tick } : { tick, attempt: 1 };
}

/** The runs that never ended, and that no node has reported. */
function findAbandoned({ runs, open }: TaskRecord): TaskProblem[] {
  const others = runs.filter((run) => isRunning(run) && !(open && isAttempt(run, open)));
  return [...(open && open.retryAt === undefined ? [open] : []), ...others].map(({ tick, attempt = 1 }) => ({
    kind: 'abandoned',
    tick,
    attempt,
  }));
}

/** With `catchUp` or `attempts`: finds the latest tick that no node has started, and the missed ones before it. */
function planCatchUp(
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

/** Notes missed ticks in a record. */
function withMissed(record: TaskRecord, missed: readonly TickRange[]): Pick<Plan, 'record' | 'problems'> {
  const last = missed.at(-1);
  return {
    record: last ? { ...record, missed: { tick: last.tick, count: last.count } } : record,
    problems: missed.map((range) => ({ kind: 'missed', ...range })),
  };
}

/** Adds what this node knows to the record. */
function withLocalKnowledge(record: TaskRecord, settings: TaskSettings, view: ScheduleView, now: number): TaskRecord {
  const since = Math.max(
    followedSince({ record, settings }, view, now),
    switchedOffUntil({ record, settings }, view, now),
  );
  return { ...record, schedule: view.schedule.text, since, tick: Math.max(record.tick, view.started) };
}

/** Since when the record's ticks have been those of this node's schedule. */
function followedSince(state: TaskState, { schedule, noticedAt }: ScheduleView, now: number): number {
  const { schedule: text, since, declared } = state.record;
  // Tasks without these options leave `text` alone, so after a rollback it can be ours although another has applied.
  if (text === schedule.text)
    return (latestDeclared(state)?.schedule ?? text) === text ? since : Math.max(since, noticedAt);
  // Another spelling, or another schedule with the same next tick, still owes that tick.
  const isSameTick = declared?.schedule === text && declared.nextTick === schedule.next(declared.at);
  return isSameTick ? Math.max(since, declared.at) : now;
}
