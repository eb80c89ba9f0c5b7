import { lacksReplicas } from '../../engine/commands/retries.js';
import { detailsOf, LockUnavailableError } from '../../shared/lock.errors.js';
import { toProblem } from '../../store/redis/errors/health-problems.js';
import type { Problem } from '../frames.js';

/** Describes the error of a command so that a page can say it in its own language. */
export function problemOf(error: unknown): Problem {
  if (!(error instanceof LockUnavailableError)) return { message: String(error) };
  const { what: message, cause, retryable } = error;
  if (lacksReplicas(error)) return { message, reason: 'replicas_missing' };
  if (cause instanceof LockUnavailableError) return { ...problemOf(cause), message };
  // A lasting error that doesn't come from Redis is no outage.
  if (cause === undefined) return retryable ? { message, reason: 'unreachable' } : { message };
  return { message, reason: toProblem(error).reason, quote: detailsOf(cause) };
}
