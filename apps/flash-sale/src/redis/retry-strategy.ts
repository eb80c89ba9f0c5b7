/** Reconnects at least once a second. By default, ioredis waits up to 5 s and BullMQ up to 20 s. */
export const retryStrategy = (attempt: number): number => Math.min(100 * attempt, 1_000);
