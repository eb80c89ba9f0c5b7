import { hasStarted, type NewRun } from '../data/recorded-runs.js';
import { isRunning } from '../data/task-record.js';
import { QUIET_BEFORE_TICK_MS, MISSED_AFTER_MS } from '../data/durations.js';
import { isCursorBehind, withMissed, tickToInspect, unexplainedTicks } from './missed-ticks.js';
import type { CheckDecision, CheckFacts, Facts, Inspection, Plan, ScheduleView, Skipped, TaskKind } from './model.js';
import { applyRules, type Finding } from './plan.js';
import { findAbandoned, retryOrGiveUp } from './unfinished-runs.js';

/** A task without `catchUp` and `attempts`. */
export const plainTask: TaskKind = { plan, decideCall, decideInspection, decideCheck };

/** The next run reports all earlier ticks. A check reports those that are a minute old, if it's time to. */
function plan(facts: Facts, starting?: number): Plan {
  const until = starting === undefined ? facts.now - MISSED_AFTER_MS : starting - 1;
  const findMissed = (current: Facts): Finding =>
    current.view ? withMissed(current.record, unexplainedTicks(current, current.view, until)) : {};
  return applyRules(facts, [findAbandoned, findMissed, retryOrGiveUp]);
}

/** A report of the tick as missed doesn't stop a late call, but a run by hand that has followed the report does. */
function decideCall({ record, policy: { storeKeepsRecords } }: Facts, tick: number): NewRun | Skipped {
  return storeKeepsRecords && hasStarted(record, tick) ? { takenTick: tick } : { tick, attempt: 1 };
}

function decideInspection(facts: CheckFacts): Inspection {
  const { view, policy } = facts;
  if (!view || !policy.storeKeepsRecords) return {};
  const { isRunningElsewhere, isBehind, unexplained } = audit(facts, view);
  return {
    taskLock: isRunningElsewhere && (isBehind || facts.watchUntil !== 0),
    tick: unexplained === undefined ? undefined : tickToInspect(facts, view),
  };
}

function decideCheck(facts: CheckFacts): CheckDecision {
  const { view, policy, lock, readAt } = facts;
  // An interval that its own `minHold` skips has no run for periods on end, which mustn't look overdue.
  if (!view || !policy.storeKeepsRecords)
    return { action: 'settle', mustDeclare: policy.minHoldMs > (policy.intervalMs ?? Infinity) };
  const { isRunningElsewhere, isBehind, unexplained } = audit(facts, view);
  const watchUntil = watchRunUntil(facts);
  const hasCrashed = lock?.status === 'free';
  if (hasCrashed || unexplained !== undefined)
    return { action: isTimeToReport(view, unexplained, readAt) ? 'lock' : 'wait', watchUntil };
  // Only its own node knows that a run is still going, so that node moves the cursor past the ticks which it outlasts.
  if (watchUntil > 0 || (isRunningElsewhere && isBehind)) return { action: 'wait', watchUntil };
  return { action: 'settle', mustDeclare: isBehind, watchUntil };
}

/** What the state showed when it was read. */
interface Audit {
  readonly isRunningElsewhere: boolean;
  /** Whether a tick has passed since the cursor. */
  readonly isBehind: boolean;
  /** The latest tick that hasn't run and has no explanation. */
  readonly unexplained: number | undefined;
}

function audit(facts: CheckFacts, view: ScheduleView): Audit {
  const asRead = { ...facts, now: facts.readAt };
  return {
    isRunningElsewhere: facts.record.runs.some((run) => isRunning(run) && run.at !== facts.ownRunAt),
    isBehind: isCursorBehind(asRead, view),
    unexplained: unexplainedTicks(asRead, view, facts.readAt).at(-1)?.tick,
  };
}

/** A recent tick may still start. And near the next, taking the lock could make a node skip it, so its run reports. */
function isTimeToReport({ next }: ScheduleView, unexplained: number | undefined, now: number): boolean {
  return now - (unexplained ?? 0) >= MISSED_AFTER_MS && next - now > QUIET_BEFORE_TICK_MS;
}

/** A run that outlasts the lease with which it was first seen has a live node. A crashed one is watched until it's reported. */
function watchRunUntil({ lock, watchUntil, readAt }: CheckFacts): number {
  if (!lock) return 0;
  if (lock.status === 'free') return watchUntil ?? readAt;
  const until = watchUntil ?? readAt + lock.remainingMs;
  return readAt > until ? 0 : until;
}
