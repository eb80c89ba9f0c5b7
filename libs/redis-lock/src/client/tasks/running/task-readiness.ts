import { inspect } from 'node:util';
import { isExempt } from '../../../shared/user-functions.js';
import type { Readiness } from '../rules/model.js';
import type { TaskParts } from './task-parts.js';

/**
 * Whether the option `when` keeps this node from running the task. If it throws, that is logged and counts as false, so
 * that the node still reports missed ticks.
 */
export function isStandby({ locks, task, source }: TaskParts): boolean {
  try {
    return isExempt(task.when, [], source.called);
  } catch (error) {
    const message = `${source.called} failed to decide whether to run on this node: ${inspect(error)}`;
    locks.warnings.warn('TASK_FAILED', message, { once: task.key.text });
    return true;
  }
}

/** Read it right before a decision, because the job can fire during any `await`. */
export function readinessOf(parts: TaskParts): Readiness {
  const { policy, job, source } = parts;
  return { isStandby: isStandby(parts), firing: policy.recovery && job.firingOf(source.job()) };
}
