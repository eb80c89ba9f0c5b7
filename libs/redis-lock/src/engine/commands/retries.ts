import { backoffDelay } from '../../shared/backoff.js';
import { elapsedSince, now, type Moment } from '../../shared/clock.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import { sleep } from '../../shared/time.js';
import { isPaused } from '../../store/store-errors.js';
import { UNREACHABLE_FRACTION } from './command-timeout.js';

/** How many command timeouts the retries may take in total. Detecting a dead connection takes two. */
const MAX_TIMEOUTS = 3;

const BACKOFF = { initialMs: 20, maxMs: 250 };

/** Decides whether and when {@link retry} tries again. */
export interface RetrySchedule {
  /**
   * Returns the delay before the next attempt, in ms, or undefined if the caller should get this error.
   * @param retries how many retries have been made so far.
   */
  nextDelayMs(error: unknown, retries: number): number | undefined | Promise<number | undefined>;
}

/** For a command that must not run twice. It is only sent again if the pause of a failover has held it back. */
export const AT_MOST_ONCE: RetrySchedule = {
  nextDelayMs: (error) => (isPaused(error) && !error.mayHaveRun ? 0 : undefined),
};

/** Decides whether and when to resend a failed command, for calls that don't queue for a lock. */
export class RetryPolicy implements RetrySchedule {
  private failures = 0;
  /** When the last command was sent, in ms since the start. */
  private sentMs = 0;
  /** The last command must be sent before this, in ms since the start. */
  private limitMs: number;

  /**
   * @param retryForMs how long to retry any retryable error. Without it, a store that is reachable but rejects the
   * command (because it's full, for example) gets only one retry.
   * @param deadlineMs the latest time for a retry, in ms since the start.
   */
  constructor(
    private readonly commandTimeoutMs: number,
    private readonly started: Moment,
    private readonly retryForMs?: number,
    private readonly deadlineMs: number = Infinity,
  ) {
    this.limitMs = retryForMs ?? MAX_TIMEOUTS * commandTimeoutMs;
  }

  nextDelayMs(error: unknown): number | undefined {
    if (!isRetryable(error)) return undefined;
    const { commandTimeoutMs, retryForMs } = this;
    const elapsedMs = elapsedSince(this.started);
    // The pause is our own doing, so it must not use up the caller's time.
    if (isPaused(error)) this.limitMs = Math.max(this.limitMs, elapsedMs + MAX_TIMEOUTS * commandTimeoutMs);
    const isRefusal =
      !error.mayHaveRun && !error.recovering && elapsedMs - this.sentMs < UNREACHABLE_FRACTION * commandTimeoutMs;
    if (isRefusal && this.failures > 0 && retryForMs === undefined) return undefined;
    const leftMs = isPaused(error) ? Infinity : this.deadlineMs - elapsedMs;
    if (leftMs <= 0) return undefined;
    const delayMs = Math.min(backoffDelay(this.failures++, BACKOFF), commandTimeoutMs / 4, leftMs);
    this.sentMs = elapsedMs + delayMs;
    // Always allow one retry: a blocked event loop can use up all the time before the first command is even sent.
    if (this.failures === 1 && retryForMs === undefined) return delayMs;
    return this.sentMs < this.limitMs ? delayMs : undefined;
  }
}

/** Returns a past failure for another retry, now that the store replies again. It must not count as a second refusal. */
export function asRecovering(error: LockUnavailableError): LockUnavailableError {
  const { key, what, cause, summary, mayHaveRun, acknowledged } = error;
  return new LockUnavailableError(key, what, { cause, summary, mayHaveRun, acknowledged, recovering: true });
}

/** Whether a lock was released because too few replicas acknowledged it. */
export function lacksReplicas(error: unknown): boolean {
  return error instanceof LockUnavailableError && error.acknowledged !== undefined;
}

/** Whether a retry may help. Missing replicas don't count if the caller chose how long to wait for them. */
export function isRetryable(error: unknown): error is LockUnavailableError {
  return error instanceof LockUnavailableError && error.retryable && (error.recovering || !lacksReplicas(error));
}

/** Whether Redis was disconnected or has refused a command, which no stall of this process explains. */
export function isCertainFailure(error: unknown): boolean {
  return error instanceof LockUnavailableError && !error.mayHaveRun && !error.late && !error.premature;
}

/** Sends a command that is safe to repeat, and retries it after a broken connection or a short outage. */
export function withRetries<T>(
  commandTimeoutMs: number,
  send: () => Promise<T>,
  shouldRetry?: () => boolean,
): Promise<T> {
  return retry(send, new RetryPolicy(commandTimeoutMs, now()), shouldRetry);
}

/**
 * Runs an operation until it succeeds, or rejects with its last error once the schedule gives up.
 * @param shouldRetry is checked after each delay, since the result may no longer be needed by then.
 */
export async function retry<T>(
  operation: () => Promise<T>,
  schedule: RetrySchedule,
  shouldRetry?: () => boolean,
): Promise<T> {
  for (let retries = 0; ; retries++) {
    try {
      return await operation();
    } catch (error) {
      const delayMs = await schedule.nextDelayMs(error, retries);
      if (delayMs === undefined) throw error;
      await sleep(delayMs);
      if (shouldRetry && !shouldRetry()) throw error;
    }
  }
}
