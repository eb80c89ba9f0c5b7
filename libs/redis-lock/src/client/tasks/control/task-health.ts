import type { TaskHealth, TaskStatus } from '../../../shared/task-status.js';
import { latestDeclared, type TaskState } from '../data/task-state.js';
import { isRunning, isTime, KEPT_RUNS, type Declared } from '../data/task-record.js';
import { currentPause, isPausedTick } from '../data/task-settings.js';
import { intervalOf, nextDueAt } from '../data/tick-timing.js';

/** How long a due run may take to appear in the record, in ms. */
const GRACE_MS = 10_000;

type Lateness = Pick<TaskHealth, 'overdueSince' | 'overrunSince' | 'isStopped'>;

type Outcomes = Pick<TaskStatus, 'runs'> & Partial<TaskStatus>;

/** Computes a task's health. Runs that are newer than `lateness` override it. */
export function assessTask(task: Outcomes, lateness: Lateness = {}): TaskHealth {
  const { runs, lastFailure, retry, pause } = task;
  const running = runs.find(isRunning);
  const ended = [...runs.filter((run) => !isRunning(run)), ...(lastFailure ? [lastFailure] : [])];
  // An interval's record may still have ticks from the cron schedule that it replaced. After a rollback to cron, the
  // interval's runs may have evicted the successful reruns of those ticks.
  const wasInterval = runs.length === KEPT_RUNS && runs.every(({ tick, by }) => tick === undefined && by === undefined);
  const since = intervalOf(task.schedule) ? Infinity : wasInterval ? (runs.at(-1)?.at ?? 0) : -Infinity;
  const ticks = [...ended, task.missed].flatMap((each) => each?.tick ?? []).filter((tick) => tick >= since);
  const undone = [...new Set(ticks)].filter((tick) => !ended.some((run) => run.tick === tick && !run.failed));
  const isOpen = (tick: number | undefined): boolean => tick === Math.max(...ticks) && undone.includes(tick);
  // A run by hand without a tick says nothing about the ticks, whether it succeeds or fails.
  const last = ended.find(({ tick, by }) => ticks.length === 0 || tick !== undefined || by === undefined);
  const failure = last?.failed ? last : ended.find(({ tick }) => isOpen(tick));
  const missed = isOpen(task.missed?.tick) ? task.missed : undefined;
  const undoneTicks = undone.filter((tick) => tick !== running?.tick).sort((one, other) => other - one);
  const tickToRerun = undoneTicks.find((tick) => tick !== retry?.tick && (isOpen(tick) || tick === failure?.tick));

  const { overdueSince: due = 0, overrunSince: outlasted = 0, isStopped } = lateness;
  const isTaken = running ?? runs.find(({ at, tick, by }) => tick === due || (at >= due && by === undefined));
  const overdueSince = due && !isTaken ? due : undefined;
  const overrunSince = running && running.at < outlasted ? outlasted : undefined;
  const isRetrying = retry !== undefined || (running?.attempt ?? 1) > 1;
  const state =
    (overdueSince && 'overdue') ||
    (failure && !(isRetrying && failure.tick === (retry ?? running)?.tick) && 'failed') ||
    (missed && 'missed') ||
    (overrunSince && 'overrunning') ||
    (isRetrying && 'retrying') ||
    (pause && 'paused') ||
    (isStopped && 'stopped') ||
    (running ? 'running' : 'ok');
  return { state, overdueSince, overrunSince, isStopped, failure, missed, undoneTicks, tickToRerun };
}

/**
 * Compares the stored state with the clock. Live nodes advance `nextTick`, so a past value means that none is up.
 * @param own this node's schedule, if it follows one.
 */
export function findLateness(state: TaskState, own: Omit<Declared, 'at'> | undefined, now: number): Lateness {
  const { record, settings } = state;
  const stored = latestDeclared(state);
  const { schedule, nextTick = Infinity } = own ?? stored ?? {};
  const periodMs = intervalOf(schedule);
  const ifPassed = (time: number): number | undefined => (time < now - GRACE_MS ? time : undefined);
  const [last] = record.runs;
  if (last && isRunning(last)) {
    // The record was written when the run began, so its next tick is the first that the run can outlast.
    const following = periodMs ? last.at + periodMs : (record.declared?.nextTick ?? 0);
    return { overrunSince: ifPassed(following > Math.max(last.at, last.tick ?? 0) ? following : nextTick) };
  }
  if (currentPause(settings, now)) return {};
  // A stop just before a node exits doesn't count as `stopped`. A live node records the stop again at each tick.
  if (!own && (settings.stoppedAt ?? -1) >= nextTick) return { isStopped: true };
  const resumedAt = settings.pauses.at(-1)?.until ?? 0;
  const isOver = record.tick >= nextTick || (isTime(Number(schedule)) && isPausedTick(settings, nextTick));
  const idleSince = Math.max(stored?.at ?? now, resumedAt, last ? last.at + (last.ms ?? 0) : 0);
  const dueAt = nextDueAt({ at: idleSince, schedule, nextTick: isOver ? Infinity : nextTick }) ?? Infinity;
  return { overdueSince: ifPassed(Math.max(resumedAt, record.open?.retryAt ?? dueAt)) };
}
