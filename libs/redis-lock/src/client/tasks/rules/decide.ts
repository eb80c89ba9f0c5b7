// This folder decides what a task does. Its functions are pure: they read no clock, send nothing and change nothing.
//
// The store has a task's *record*, which only the holder of the task's lock may write, and its *settings*, which have a
// lock of their own. A node reads both before each run, and in a *check* between runs. With each write, it
// *declares* its schedule and its next tick.
//
// The states of a tick:
// - *pending*: it's due, and may still be started or retried. Nodes keep checking.
// - *running*: its start is recorded. If the task's lock is free or has a new holder, the run was *abandoned*.
// - *settled*: it has run, the record explains why it hasn't, or it was reported as *missed* or *exhausted*.
//
// No state is stored per tick. Instead, a *cursor* marks the time up to which all ticks are accounted for. There are
// two kinds of task, whose cursors give different guarantees:
// - A *plain* task (`plain-task.ts`) runs only when it's called, so it would skip a tick if a check held its lock just
//   then. Checks advance its cursor by declaring in the settings. A late call may still run a tick behind the cursor.
// - A *recovering* task (`recovering-task.ts`) has `catchUp` or `attempts`, so checks start runs too. Its cursor is in
//   the record, and is final: apart from a retry and a slow callback's call, a tick behind it starts only by hand.
//
// The steps of a decision:
// 1. A node wakes, and starts a check if one is due: `next-check.ts`.
// 2. It reads the state, inspects the locks that `decideInspection` names, and calls `decideCheck`.
// 3. If there's something to write, it acquires the task's lock. A call and a run by hand begin here.
// 4. It reads the state again, and calls `decide`. It reports the problems, writes the record, and does the work.
//
// The invariants:
// - Only the holder of the task's lock reports a problem or starts a run, based only on what it read under that lock.
// - A cursor advances past a tick only after a node has determined whether that tick was missed.
// - A retry comes before any newer tick.
import { hasAbandonedRedo, type NewRun } from '../data/recorded-runs.js';
import { currentPause, isPausedTick } from '../data/task-settings.js';
import type {
  CheckDecision,
  CheckFacts,
  Decision,
  Facts,
  Inspection,
  Plan,
  RunRequest,
  Skipped,
  TaskKind,
} from './model.js';
import { plainTask } from './plain-task.js';
import { recoveringTask } from './recovering-task.js';

/**
 * Decides what to report, record and run. The caller holds the task's lock.
 * @param request undefined if the node only brings the record up to date.
 */
export function decide(facts: Facts, request?: RunRequest): Decision {
  const plan = kindOf(facts).plan(facts, request?.tick);
  const { record, problems } = plan;
  if (!request) return { record, problems, run: {} };
  return { record, problems, run: request.by ? runByHand(request, plan) : runOnSchedule(facts, request, plan) };
}

export function decideInspection(facts: CheckFacts): Inspection {
  return kindOf(facts).decideInspection(facts);
}

export function decideCheck(facts: CheckFacts): CheckDecision {
  return kindOf(facts).decideCheck(facts);
}

function kindOf({ policy }: Facts): TaskKind {
  return policy.recovery ? recoveringTask : plainTask;
}

/** An operator can always run a tick. Listeners redo it once, unless a retry or a late call has done it meanwhile. */
function runByHand({ tick, by, reported }: RunRequest, { record }: Plan): NewRun | Skipped {
  const run = { tick, by, attempt: 1 };
  if (!reported || tick === undefined) return run;
  const isDone = record.runs.some((each) => each.tick === tick && !each.failed);
  const isOver = isDone || hasAbandonedRedo(record, tick) || hasAbandonedRedo(reported, tick);
  return isOver ? { takenTick: tick } : { ...run, byListener: true };
}

function runOnSchedule(facts: Facts, { tick, attempt = 1 }: RunRequest, { dueAttempt: due }: Plan): NewRun | Skipped {
  if (currentPause(facts.settings, facts.now)) return { isPaused: true };
  if (tick === undefined) return { attempt: 1 };
  // A retry comes first. A first attempt needs the tick's lock, which the node only has if it asked for that attempt.
  if (due && (due.attempt > 1 || (due.tick === tick && attempt === 1))) return due;
  if (isPausedTick(facts.settings, tick)) return { isPaused: true };
  return kindOf(facts).decideCall(facts, tick);
}
