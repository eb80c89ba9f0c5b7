import type { LockProblem } from '../../../shared/health.js';
import type { LockUnavailableError } from '../../../shared/lock.errors.js';
import { meaningOf } from './redis-errors.js';

export const POLLING: LockProblem = {
  reason: 'polling',
  message:
    "Redis refuses pub/sub, so waiters fall back to polling. Grant SUBSCRIBE, PUBLISH and the prefix's channels " +
    'to this user, then restart the application.',
};

/** What is known of each server: why it can't keep locks, or undefined if it can. */
export type Troubles = readonly (LockUnavailableError | undefined)[];

/**
 * What is wrong with a group of servers.
 * @param needed how many of them it takes to acquire a lock.
 * @param partly what follows if some are missing, but fewer than that.
 */
export function problemsOf(servers: Troubles, needed: number, partly: string): readonly LockProblem[] {
  const errors = servers.filter((error) => error !== undefined);
  const [first] = errors;
  if (!first) return [];
  const left = servers.length - errors.length;
  const { reason, message } = problemOf(first);
  if (servers.length === 1) return [{ reason, message }];
  if (left >= needed) {
    const who = `${errors.length} of ${servers.length} Redis servers ${errors.length === 1 ? 'is' : 'are'} unavailable`;
    return [{ reason: 'node_away', message: `${who}, so ${partly}: ${message}` }];
  }
  const who = `Only ${left} of ${servers.length} Redis servers are available (${needed} required)`;
  return [{ reason, message: `${who}: ${message}` }];
}

/** Leaves out what the server or the socket said, because that may name an address, a user or a key. */
export function problemOf(error: LockUnavailableError): LockProblem {
  const { cause, retryable, what } = error;
  const meaning = meaningOf(cause) ?? (retryable || cause !== undefined ? undefined : withoutReply(what));
  if (meaning !== undefined) return { reason: 'refusing', message: sentenceOf(meaning) };
  return { reason: 'unreachable', message: 'Redis is unreachable. Check Redis and the network; the log has details.' };
}

/** An error's `what` without the server's own words, which follow in parentheses. */
export function withoutReply(what: string): string {
  return what.replace(/ \(.*/s, '');
}

export function sentenceOf(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}
