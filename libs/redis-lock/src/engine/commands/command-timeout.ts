import type { Deadlines } from '../../shared/deadlines.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';

/**
 * The store's answer, or LockUnavailableError after `limitMs`, which defaults to `commandTimeout`. The command may have
 * run anyway.
 */
export type InTime = <T>(key: string, answer: Promise<T>, limitMs?: number) => Promise<T>;

export function answersInTime(deadlines: Deadlines, commandTimeoutMs: number): InTime {
  return (key, answer, limitMs = commandTimeoutMs) => deadlines.limit(answer, limitMs, () => notAnswered(key, limitMs));
}

export function notAnswered(key: string, limitMs: number): LockUnavailableError {
  return new LockUnavailableError(key, `Redis did not respond within ${Math.round(limitMs)} ms`);
}

/**
 * The store counts as unreachable when a command has been unanswered for more than this part of the command timeout.
 */
export const UNREACHABLE = 0.5;
