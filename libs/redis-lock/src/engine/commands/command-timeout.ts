import type { Deadlines } from '../../shared/deadlines.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';

/**
 * Resolves with the store's reply, or rejects with LockUnavailableError after `limitMs`, which defaults to
 * `commandTimeout`. The command may have run anyway.
 */
export type WithCommandTimeout = <T>(key: string, reply: Promise<T>, limitMs?: number) => Promise<T>;

export function createCommandTimeout(deadlines: Deadlines, commandTimeoutMs: number): WithCommandTimeout {
  return (key, reply, limitMs = commandTimeoutMs) =>
    deadlines.withTimeout(reply, limitMs, () => commandTimeoutError(key, limitMs));
}

export function commandTimeoutError(key: string, limitMs: number): LockUnavailableError {
  const what = `Redis did not respond within ${Math.round(limitMs)} ms`;
  return new LockUnavailableError(key, what, { summary: what });
}

/**
 * The store counts as unreachable when a command has had no reply for more than this fraction of the command timeout.
 */
export const UNREACHABLE_FRACTION = 0.5;

/** A healthy Redis can take this long to receive a command, in ms. */
export const NORMAL_LATENCY_MS = 250;
