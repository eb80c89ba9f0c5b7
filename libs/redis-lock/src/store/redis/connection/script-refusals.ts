// Tells a `RefusalWatch` which replies to scripts mean that the server refuses locks.
import type { LockUnavailableError } from '../../../shared/lock.errors.js';
import { toProblem } from '../errors/health-problems.js';
import { isDenied } from '../errors/redis-errors.js';
import type { RefusalWatch } from '../server/refusal-watch.js';
import type { Pong } from './ping.js';

/** @param failure why the connection is down, if it is. */
export function judgePing({ error }: Pong, failure: Error | undefined): LockUnavailableError | 'accepted' | 'unknown' {
  if (!error) return 'accepted';
  return !failure && toProblem(error).reason === 'refusing' ? error : 'unknown';
}

export function noteErrorReply(refusals: RefusalWatch<LockUnavailableError>, error: LockUnavailableError): void {
  // A ping tries only the commands of a free lock, and a permission may be missing for any other.
  if (isDenied(error.cause)) refusals.onRefused(error, 'unprobed');
  else if (error.retryable && !error.recovering && !error.mayHaveRun) refusals.onRefused(error, 'probed');
  // This may concern only one key, or a slot that moves.
  else refusals.onRefused();
}
