import type { ActionReason, Problem } from '../frames.js';

/** Another node passes on only the text of its refusal, so that is all there is to go by. */
const REASONS: readonly (readonly [RegExp, ActionReason])[] = [
  [/^\w+Task: there is no task named /, 'unknown_task'],
  [/^runTask: no node that has the task /, 'no_node'],
  [/^runTask: the option "when" is false /, 'standby'],
  [/^runTask: (\S+ (is no|can't be a) tick |option "tick" )/, 'unknown_tick'],
  [/^the store passes no messages/, 'no_messages'],
  [/^the node that took the run no longer replies/, 'lost_contact'],
];

/** Adds why a task couldn't be run, paused or resumed, so that a page can say it in its own language. */
export function withTaskReason(problem: Problem): Problem {
  const reason = REASONS.find(([pattern]) => pattern.test(problem.message))?.[1];
  return reason ? { ...problem, reason } : problem;
}
