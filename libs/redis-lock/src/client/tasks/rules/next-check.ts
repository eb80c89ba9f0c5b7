// Decides when a node next looks at a task. To *wake* is to read the local job, which the application may have stopped
// or changed without telling us. To *check* is to read the store too. A node checks:
// - at startup, and when its job has changed or its clock was set back,
// - after each tick, and then with a backoff until `decideCheck` settles,
// - with the same backoff after a check has failed: see `repeatsFailedCheck`,
// - after some events: see `checkDelayAfter`,
// - when a schedule that it doesn't follow is due, and for `WATCH_OTHER_SCHEDULE_MS` after that: see
//   `otherSchedulesDue`.
// Times are in ms since 1970.
import { backoffDelay } from '../../../shared/backoff.js';
import { isRunning, type Declared } from '../data/task-record.js';
import { latestDeclared, type TaskState } from '../data/task-state.js';
import { nextDueAt } from '../data/tick-timing.js';
import type { Skipped, TaskPolicy } from './model.js';

/** The backoff between checks while a tick is pending. Its maximum bounds the time to recover. */
const CHECK_BACKOFF = { initialMs: 500, maxMs: 5_000 };

/** How long after a tick the record is checked, in ms. Normally, some node has started the tick by then. */
const AFTER_TICK_MS = 500;

/** How long after a run or a skipped call the record is checked, in ms. */
const AFTER_EVENT_MS = 500;

/** How often a node wakes while it has nothing to check, in ms. */
const IDLE_WAKE_MS = 5_000;

/** A special value of `checkAt`: a check is due at the next wake. */
export const AT_NEXT_WAKE = 0;

/** What has happened on this node between two checks. */
export type TaskEvent =
  { readonly kind: 'changed' | 'ended' } | (Skipped & { readonly kind: 'skipped'; readonly tick: number | undefined });

/** What the next wake depends on. */
export interface WakeFacts {
  readonly policy: TaskPolicy;
  /** The cron job's state at the last wake. `none` if the job has never been started on this node. */
  readonly job: 'active' | 'stopped' | 'none';
  /** Infinity if there is no next tick. */
  readonly nextTick: number;
  /** When a schedule that this node doesn't follow expects a run; Infinity if there is no such run. */
  readonly otherDueAt: number;
  /** When the next check is due, or {@link AT_NEXT_WAKE}. */
  readonly checkAt: number;
  readonly wokeAt: number;
  /** How many steps of the backoff have been taken. */
  readonly backoffStep: number;
}

/** How soon a node checks after an event, in ms; undefined if the event changes nothing. */
export function checkDelayAfter(event: TaskEvent, { recovery }: TaskPolicy, otherDueAt: number): number | undefined {
  if (event.kind === 'changed') return 0;
  // An interval has no ticks to trigger a check. A run that has ended may have outlasted another schedule's tick.
  const isNews =
    event.kind === 'skipped' ? event.tick === undefined && event.error?.code === 'LOCK_BUSY' : otherDueAt < Infinity;
  return recovery || isNews ? AFTER_EVENT_MS : undefined;
}

/** Whether an earlier event has set the timer. The timer isn't reset then, so events can't keep delaying the check. */
export function isCheckImminent({ checkAt, backoffStep }: WakeFacts): boolean {
  return checkAt === AT_NEXT_WAKE && backoffStep === 0;
}

/** After a permanent error, a task that doesn't need its record waits for the next tick instead of retrying. */
export function repeatsFailedCheck({ needsRecord }: TaskPolicy, isRetryable: boolean): boolean {
  return needsRecord || isRetryable;
}

export function isCheckDue({ checkAt, otherDueAt, wokeAt }: WakeFacts, hasJobChanged: boolean, now: number): boolean {
  return hasJobChanged || now < wokeAt || now >= Math.min(checkAt, otherDueAt + AFTER_TICK_MS);
}

/** When to check again after a settled check. The ticks of a stopped job are checked too, to inform other nodes. */
export function settledUntil({ job, nextTick }: WakeFacts): number {
  return { active: nextTick + AFTER_TICK_MS, stopped: nextTick, none: Infinity }[job];
}

/** `wakeAt` is Infinity if only an event wakes the node. */
export function decideWake(
  facts: WakeFacts,
  now: number,
  random: () => number,
): { wakeAt: number; backoffStep: number } {
  const { policy, job, nextTick, otherDueAt, checkAt, wokeAt, backoffStep } = facts;
  const isSettled = checkAt !== AT_NEXT_WAKE;
  // An interval has no job that could appear or change.
  if (isSettled && policy.intervalMs !== undefined && otherDueAt === Infinity) return { wakeAt: Infinity, backoffStep };
  const otherAt = otherDueAt > now ? otherDueAt + AFTER_TICK_MS : Infinity;
  const latest = Math.min(...[checkAt, otherAt, nextTick].filter((at) => at > wokeAt));
  if (isSettled && job === 'active') return { wakeAt: Math.min(latest, now + IDLE_WAKE_MS), backoffStep: 0 };
  return {
    wakeAt: Math.min(latest, now + backoffDelay(backoffStep, CHECK_BACKOFF, random)),
    backoffStep: backoffStep + 1,
  };
}

/**
 * Whether the node must wake even if the application no longer references the task. A retry may be pending, or the node
 * may need to detect that the job was deleted and tell the other nodes.
 */
export function mustStayAlive({ policy, job, nextTick, otherDueAt, checkAt }: WakeFacts): boolean {
  if (job === 'none') return checkAt === AT_NEXT_WAKE && policy.recovery !== undefined;
  return checkAt === AT_NEXT_WAKE || otherDueAt < Infinity || (job === 'active' && nextTick < Infinity);
}

/**
 * When the stored schedules expect a run: at their next tick, or two periods after an interval was declared. If their
 * nodes are gone by then, as after a deployment, this node must declare its own schedule, or the task looks overdue.
 * @param own undefined unless this node follows a schedule.
 */
export function otherSchedulesDue(
  state: TaskState,
  { own, hasBeenActive }: { readonly own: Declared | undefined; readonly hasBeenActive: boolean },
  now: number,
): Map<string, number> {
  const { record, settings } = state;
  const dueAtBySchedule = new Map<string, number>();
  const latest = latestDeclared(state) ?? { at: 0 };
  // If this node's job was stopped, it still checks at the stored tick, so that it can record the stop.
  const isOwed = own !== undefined || (hasBeenActive && (latest.nextTick ?? 0) > (settings.stoppedAt ?? 0));
  const dueAt = nextDueAt(latest);
  if (isOwed && latest.schedule && dueAt) dueAtBySchedule.set(latest.schedule, Math.max(now, dueAt));
  // A run declares its node's schedule again when it ends, which can be at any moment.
  if (own && record.declared?.schedule && record.runs.some(isRunning))
    dueAtBySchedule.set(record.declared.schedule, now);
  return dueAtBySchedule;
}
