import { isSameRecord } from '../data/task-record.js';
import { intervalOf } from '../data/tick-timing.js';
import { catchUp, followSchedule } from './catch-up.js';
import { tickToInspect } from './missed-ticks.js';
import type { CheckDecision, CheckFacts, Facts, Inspection, Plan, Skipped, TaskKind } from './model.js';
import { applyRules } from './plan.js';
import { findAbandoned, retryOrGiveUp } from './unfinished-runs.js';

/** A task with `catchUp` or `attempts`. */
export const recoveringTask: TaskKind = { plan, decideCall, decideInspection, decideCheck };

function plan(facts: Facts): Plan {
  return applyRules(facts, [findAbandoned, followSchedule, retryOrGiveUp, catchUp]);
}

/** Skips a tick that is behind the cursor, or if another tick has priority. */
function decideCall({ record }: Facts, tick: number): Skipped {
  return { takenTick: record.tick >= tick ? tick : undefined };
}

function decideInspection(facts: CheckFacts): Inspection {
  return { tick: facts.view && tickToInspect(facts, facts.view) };
}

/** The plan treats a run in progress as abandoned. But that run still holds the lock, so the check only waits. */
function decideCheck(facts: CheckFacts): CheckDecision {
  const { view, wasStopped } = facts;
  const settle = { action: 'settle', mustDeclare: false } as const;
  // A tick that has started is still retried, even if the job has stopped since. But if a node's job is disabled or its
  // scheduler is off, that node takes no retries and explains no ticks. If every node is like that, the ticks count as
  // missed.
  if (!view && !wasStopped) return settle;
  const { dueAttempt, record, isPending } = plan(facts);
  if (dueAttempt) {
    const run = { ...dueAttempt, periodMs: view?.schedule.periodAfter(dueAttempt.tick) };
    return { action: 'lock', run, ifFreeFor: run };
  }
  if (isSameRecord(record, facts.record)) return isPending ? { action: 'wait' } : settle;
  // If the task was an interval, keep its cooldown. Nodes may still run it so, and nothing else spaces their runs.
  return { action: 'lock', ifFreeFor: { periodMs: intervalOf(facts.record.declared?.schedule) } };
}
