import type { RecordedRun, TaskHealth } from '../../../shared/task-status.js';
import { time } from '../../../shared/time.js';
import { OVERDUE_AFTER_MS, WRONG_CLOCK_MS } from '../data/durations.js';
import { latestDeclared, type TaskState } from '../data/task-state.js';
import { isRunning, type Declared, type TaskRecord } from '../data/task-record.js';
import { isTime } from '../../../shared/shapes.js';
import { currentPause, isPausedTick } from '../data/task-settings.js';
import { intervalOf, isAhead, nextDueAt } from '../data/tick-timing.js';

export type Lateness = Pick<TaskHealth, 'overdueSince' | 'overrunSince' | 'isStopped'>;

/**
 * Compares the stored state with the clock. Live nodes advance `nextTick`, so a past value means that none is up.
 *
 * A task can look overdue although no tick is affected:
 * - An interval does after a restart, because the new nodes count from their own start.
 * - A recovering task does for up to 5 s after a change of schedule, because the change is recorded only once the last
 *   run's cooldown has ended.
 * - A recovering task does if it's read on a machine whose clock is two minutes behind.
 * @param own this node's schedule, if it follows one.
 */
export function findLateness(state: TaskState, own: Omit<Declared, 'at'> | undefined, now: number): Lateness {
  const { record, settings } = state;
  const stored = trustedDeclaration(state, now);
  const { schedule, nextTick = Infinity } = own ?? stored ?? {};
  const periodMs = intervalOf(schedule);
  const ifPassed = (at: number): number | undefined => (at < now - OVERDUE_AFTER_MS ? at : undefined);
  const [last] = record.runs;
  if (last && isRunning(last)) {
    // The record was written when the run began, so its next tick is the first that the run can outlast.
    const following = periodMs ? last.at + periodMs : (record.declared?.nextTick ?? 0);
    return { overrunSince: ifPassed(following > Math.max(last.at, last.tick ?? 0) ? following : nextTick) };
  }
  if (currentPause(settings, now)) return {};
  // A stop just before a node exits doesn't count as `stopped`. A live node records the stop again at each tick.
  if (!own && (settings.stoppedAt ?? -1) >= nextTick) return { isStopped: true };
  if (record.schedule === schedule && isHeldUp(record, now)) return { overdueSince: now - OVERDUE_AFTER_MS };
  const resumedAt = settings.pauses.at(-1)?.until ?? 0;
  const isOneOffDate = isTime(Number(schedule));
  const isOver = hasRun(record, nextTick) || (isOneOffDate && isPausedTick(settings, nextTick));
  const idleSince = Math.max(stored?.at ?? now, resumedAt, last ? last.at + (last.ms ?? 0) : 0);
  const dueAt = nextDueAt({ at: idleSince, schedule, nextTick: isOver ? Infinity : nextTick }) ?? Infinity;
  return { overdueSince: ifPassed(Math.max(resumedAt, nextRetryAt(record) ?? dueAt)) };
}

/** Drops what newer runs have overtaken. A run by a clock that was ahead only seems to be newer. */
export function remainingLateness(lateness: Lateness, runs: readonly RecordedRun[]): Lateness {
  const { overdueSince: due = 0, overrunSince: outlasted = 0, isStopped } = lateness;
  const running = runs.find(isRunning);
  const lastAt = lastScheduledAt(runs);
  const hasNewerRun = lastAt >= due || runs.some(({ tick }) => tick === due);
  const isTaken = running !== undefined || (hasNewerRun && !isAhead(lastAt, time.wallNow()));
  const overrunSince = running && running.at < outlasted ? outlasted : undefined;
  return { overdueSince: due && !isTaken ? due : undefined, overrunSince, isStopped };
}

/** What a clock that was ahead has declared stays in the settings, but each run renews the record. */
function trustedDeclaration(state: TaskState, now: number): Declared | undefined {
  const { record } = state;
  const latest = latestDeclared(state);
  if (!latest || record.declared?.schedule !== latest.schedule) return latest;
  return isAhead(latest.at, now) || hasRun(record, latest.nextTick) ? record.declared : latest;
}

/** A node that leaves a retry to others runs by its own schedule, which then decides what is due next. */
function nextRetryAt({ open, runs }: TaskRecord): number | undefined {
  return (open?.retryAt ?? 0) > lastScheduledAt(runs) ? open?.retryAt : undefined;
}

function hasRun(record: TaskRecord, tick = Infinity): boolean {
  return record.tick >= tick && !isAhead(record.tick, tick);
}

/** Whether a clock that was ahead has moved a recovering task's cursor past several ticks, which nodes now skip. */
function isHeldUp({ runs, tick, declared }: TaskRecord, now: number): boolean {
  const periodMs = (declared?.nextTick ?? Infinity) - tick;
  return isAhead(lastScheduledAt(runs), now) && periodMs > 0 && tick > now + periodMs && tick <= now + WRONG_CLOCK_MS;
}

function lastScheduledAt(runs: readonly RecordedRun[]): number {
  return runs.find(({ by }) => by === undefined)?.at ?? 0;
}
