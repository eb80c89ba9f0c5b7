import { hasStarted, type NewRun } from '../data/recorded-runs.js';
import { isRunning } from '../data/task-record.js';
import { QUIET_BEFORE_TICK_MS, MISSED_AFTER_MS } from '../data/durations.js';
import { isCursorBehind, withMissed, tickToInspect, unexplainedTicks } from './missed-ticks.js';
import type { CheckDecision, CheckFacts, Facts, Inspection, Plan, ScheduleView, Skipped, TaskKind } from './model.js';
import { applyRules, type Finding } from './plan.js';
import { findAbandoned, retryOrGiveUp } from './unfinished-runs.js';

/** A task without `catchUp` and `attempts`. */
export const plainTask: TaskKind = { plan, decideCall, decideInspection, decideCheck };

/** A starting run reports all earlier missed ticks. A check reports those a minute old: see `isTimeToReport`. */
function plan(facts: Facts, starting?: number): Plan {
  const until = starting === undefined ? facts.now - MISSED_AFTER_MS : starting - 1;
  const findMissed = (current: Facts): Finding =>
    current.view ? withMissed(current.record, unexplainedTicks(current, current.view, until)) : {};
  return applyRules(facts, [findAbandoned, findMissed, retryOrGiveUp]);
}

/**
 * A late call still runs a tick that was reported as missed, unless the tick has since been run by hand. During a
 * deployment that adds or removes `catchUp` or `attempts`, the call may also be skipped if a node with those options
 * has reported the tick.
 */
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
  // If `minHold` exceeds the interval, whole periods pass without a run. Declare, so the task doesn't look overdue.
  if (!view || !policy.storeKeepsRecords)
    return { action: 'settle', mustDeclare: policy.minHoldMs > (policy.intervalMs ?? Infinity) };
  const { isRunningElsewhere, isBehind, unexplained } = audit(facts, view);
  const watchUntil = watchRunUntil(facts);
  const hasCrashed = lock?.status === 'free';
  if (!isRunningElsewhere && isLeftUndone(facts, view)) return { action: 'lock', watchUntil };
  if (hasCrashed || unexplained !== undefined)
    return { action: isTimeToReport(view, unexplained, readAt) ? 'lock' : 'wait', watchUntil };
  // Only the running node knows that its run is alive, so that node advances the cursor past the ticks during the run.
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

/**
 * A recent tick may still start, so it isn't reported yet. Close to the next tick, acquiring the lock could make a node
 * skip that tick, so the report is left to the next run.
 */
function isTimeToReport({ next }: ScheduleView, unexplained: number | undefined, now: number): boolean {
  return now - (unexplained ?? 0) >= MISSED_AFTER_MS && next - now > QUIET_BEFORE_TICK_MS;
}

/** While every node is on standby, no next run reports the ticks of a frequent task. A call waits for such a report. */
function isLeftUndone(facts: CheckFacts, view: ScheduleView): boolean {
  const { isStandby, readAt } = facts;
  return isStandby === true && unexplainedTicks({ ...facts, now: readAt }, view, readAt - MISSED_AFTER_MS).length > 0;
}

/** If a run outlasts the lease that was first seen, its node is alive. A crashed run is watched until it's reported. */
function watchRunUntil({ lock, watchUntil, readAt }: CheckFacts): number {
  if (!lock) return 0;
  if (lock.status === 'free') return watchUntil ?? readAt;
  const until = watchUntil ?? readAt + lock.remainingMs;
  return readAt > until ? 0 : until;
}
