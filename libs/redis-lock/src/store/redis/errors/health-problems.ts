import type { LockProblem } from '../../../shared/health.js';
import type { LockUnavailableError } from '../../../shared/lock.errors.js';
import { explainRedisError } from './redis-errors.js';

export const POLLING: LockProblem = {
  reason: 'polling',
  message:
    "Redis refuses pub/sub, so waiters fall back to polling. Grant SUBSCRIBE, PUBLISH and the prefix's channels " +
    'to this user, then restart the application.',
};

/** For each server, why it can't serve locks, or undefined if it can. */
export type ServerFailures = readonly (LockUnavailableError | undefined)[];

/**
 * Turns the failures of a group of servers into problems for a health check.
 * @param needed how many servers it takes to acquire a lock.
 * @param degradedEffect the consequence if some servers are unavailable, but enough remain.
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

/** The problem of servers that pass a ping, but keep refusing other commands. */
export function toPartialProblems(servers: ServerFailures): readonly LockProblem[] {
  const error = servers.find((each) => each !== undefined);
  return error ? [{ reason: 'partly_refusing', message: toSentence(withoutReply(error.what)) }] : [];
}

/** Leaves out the message of the server or the socket, because it may contain an address, a user or a key. */
export function toProblem(error: LockUnavailableError): LockProblem {
  const { cause, retryable, what } = error;
  const meaning = explainRedisError(cause) ?? (retryable || cause !== undefined ? undefined : withoutReply(what));
  if (meaning !== undefined) return { reason: 'refusing', message: toSentence(meaning) };
  return { reason: 'unreachable', message: 'Redis is unreachable. Check Redis and the network; the log has details.' };
}

/** An error's `what` without the server's own message, which follows in parentheses. */
export function withoutReply(what: string): string {
  return what.replace(/ \(.*/s, '');
}

export function toSentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}
