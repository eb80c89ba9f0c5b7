import { backoffDelay } from '../../shared/backoff.js';
import { elapsedSince, now, type Moment } from '../../shared/clock.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import { time } from '../../shared/time.js';
import { UNREACHABLE_FRACTION } from './command-timeout.js';

/** For how many command timeouts a command is resent. It takes two to find out that a connection is dead. */
const MAX_TIMEOUTS = 3;

const BACKOFF = { initialMs: 20, maxMs: 250 };

/** Decides whether a call that doesn't wait for a lock sends its failed command again. */
export class RetryPolicy {
  private failures = 0;
  /** When the last command was sent, in ms since the start. */
  private sentMs = 0;

  /**
   * @param retryForMs how long to retry whatever may pass. Without it, a store that is there and refuses, as a full one
   * does, is asked only twice.
   */
  constructor(
    private readonly commandTimeoutMs: number,
    private readonly started: Moment,
    private readonly retryForMs?: number,
  ) {}

  /** The pause before the next command, in ms. Undefined if the caller gets this error. */
  nextDelayMs(error: unknown): number | undefined {
    if (!isRetryable(error)) return undefined;
    const { commandTimeoutMs, retryForMs } = this;
    const elapsedMs = elapsedSince(this.started);
    const isRefusal =
      !error.mayHaveRun && !error.recovering && elapsedMs - this.sentMs < UNREACHABLE_FRACTION * commandTimeoutMs;
    if (isRefusal && this.failures > 0 && retryForMs === undefined) return undefined;
    const pauseMs = Math.min(backoffDelay(this.failures++, BACKOFF), commandTimeoutMs / 4);
    this.sentMs = elapsedMs + pauseMs;
    // A blocked event loop can use up all the time before the first command has even left.
    if (this.failures === 1 && retryForMs === undefined) return pauseMs;
    return this.sentMs < (retryForMs ?? MAX_TIMEOUTS * commandTimeoutMs) ? pauseMs : undefined;
  }
}

/** Whether an error is worth another command. Missing replicas aren't: the caller chose how long to wait for them. */
export function isRetryable(error: unknown): error is LockUnavailableError {
  return error instanceof LockUnavailableError && error.retryable && error.acknowledged === undefined;
}

/** Sends a command that is safe to repeat, through a broken connection or a short outage. */
export async function withRetries<T>(
  commandTimeoutMs: number,
  send: () => Promise<T>,
  shouldRetry = (): boolean => true,
): Promise<T> {
  const retries = new RetryPolicy(commandTimeoutMs, now());
  for (;;) {
    try {
      return await send();
    } catch (error) {
      const pauseMs = retries.nextDelayMs(error);
      if (pauseMs === undefined) throw error;
      await new Promise((resolve) => time.setTimeout(resolve, pauseMs));
      if (!shouldRetry()) throw error;
    }
  }
}
