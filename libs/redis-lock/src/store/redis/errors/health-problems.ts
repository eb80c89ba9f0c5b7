import type { LockProblem } from '../../../shared/health.js';
import type { LockUnavailableError } from '../../../shared/lock.errors.js';
import { explainRedisError } from './redis-errors.js';

export const POLLING: LockProblem = {
  reason: 'polling',
  message:
    "Redis refuses pub/sub, so waiters fall back to polling. Grant SUBSCRIBE, PUBLISH and the prefix's channels " +
    'to this user, then restart the application.',
};

/** What is known of each server: why it can't keep locks, or undefined if it can. */
export type ServerFailures = readonly (LockUnavailableError | undefined)[];

/**
 * What is wrong with a group of servers.
 * @param needed how many of them it takes to acquire a lock.
 * @param degradedEffect what follows if some are missing, but fewer than that.
 */
export function toProblems(servers: ServerFailures, needed: number, degradedEffect: string): readonly LockProblem[] {
  const errors = servers.filter((error) => error !== undefined);
  const [first] = errors;
  if (!first) return [];
  const available = servers.length - errors.length;
  const { reason, message } = toProblem(first);
  if (servers.length === 1) return [{ reason, message }];
  if (available >= needed) {
    const summary = `${errors.length} of ${servers.length} Redis servers ${errors.length === 1 ? 'is' : 'are'} unavailable`;
    return [{ reason: 'node_away', message: `${summary}, so ${degradedEffect}: ${message}` }];
  }
  const summary = `Only ${available} of ${servers.length} Redis servers are available (${needed} required)`;
  return [{ reason, message: `${summary}: ${message}` }];
}

/** Leaves out what the server or the socket said, because that may name an address, a user or a key. */
export function toProblem(error: LockUnavailableError): LockProblem {
  const { cause, retryable, what } = error;
  const meaning = explainRedisError(cause) ?? (retryable || cause !== undefined ? undefined : withoutReply(what));
  if (meaning !== undefined) return { reason: 'refusing', message: toSentence(meaning) };
  return { reason: 'unreachable', message: 'Redis is unreachable. Check Redis and the network; the log has details.' };
}

/** An error's `what` without the server's own words, which follow in parentheses. */
export function withoutReply(what: string): string {
  return what.replace(/ \(.*/s, '');
}

export function toSentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}
