import { LockUnavailableError } from './lock.errors.js';

/**
 * Rethrows the error of an action's step, when an earlier step or attempt may have changed something. A refusal of the
 * last command then doesn't mean that the action did nothing.
 */
export function throwAsUncertain(error: unknown): never {
  if (!(error instanceof LockUnavailableError) || (error.mayHaveRun && error.retryable)) throw error;
  const { key, what, retryable, recovering, summary } = error;
  throw new LockUnavailableError(key, what, { cause: error, retryable, recovering, summary, mayHaveRun: true });
}
