import type { LockKey } from '../key/lock-key.js';
import type { LockRunner } from '../running/lock-runner.js';
import type { Attempt } from './task-record.js';
import type { TickRange } from './tick-range.js';

/** A tick that didn't run as planned. */
export type TaskProblem =
  | (TickRange & { readonly kind: 'missed' })
  | (Attempt & { readonly kind: 'abandoned' })
  | (Attempt & { readonly kind: 'exhausted'; readonly cause: unknown });

const CODES = { missed: 'TASK_MISSED', abandoned: 'TASK_ABANDONED', exhausted: 'TASK_EXHAUSTED' } as const;

/**
 * Reports a problem as an event, a log line and a metric.
 * @param called names the task in messages: `Jobs.report`.
 */
export function reportProblem(
  locks: LockRunner,
  { text, template }: LockKey,
  called: string,
  problem: TaskProblem,
): void {
  const { kind, ...details } = problem;
  locks.warnings.warn(CODES[kind], `${called} ${describe(problem)}`);
  locks.engine.monitor.taskProblem({ template, kind, count: problem.kind === 'missed' ? problem.count : 1 });
  locks.events.tell(kind, { key: text, template, ...details });
}

function describe(problem: TaskProblem): string {
  const at = new Date(problem.tick).toISOString();
  if (problem.kind === 'missed') {
    const ticks =
      problem.count === 1 ? `tick of ${at}` : `ticks from ${new Date(problem.firstTick).toISOString()} to ${at}`;
    return `missed its ${ticks}: no node could start in time. Use runTask if the work is still needed.`;
  }
  return problem.kind === 'abandoned'
    ? `did not finish attempt ${problem.attempt} at its tick of ${at}: the node died or lost the lock. The work may be partly done.`
    : `gave up on its tick of ${at} after attempt ${problem.attempt}. Fix the cause, then use runTask.`;
}
