import { time } from './time.js';

export interface BackoffRange {
  readonly initialMs: number;
  readonly maxMs: number;
}

/**
 * Exponential backoff with equal jitter: half of each step is fixed and half is random, so that waiters that started
 * together spread out and none retries in a tight loop.
 * @see https://aws.amazon.com/blogs/architecture/exponential-backoff-and-jitter/
 */
export function backoffDelay(attempt: number, range: BackoffRange, random: () => number = time.random): number {
  const step = Math.min(range.maxMs, range.initialMs * 2 ** Math.min(attempt, 30));
  return step / 2 + (step / 2) * random();
}
