/** Makes a connection try again at least once a second. */
export const reconnectOptions = {
  // By default, ioredis waits up to 5 s and BullMQ up to 20 s.
  retryStrategy: (attempt: number): number => Math.min(100 * attempt, 1_000),
  // While Redis loads its data, ioredis waits for up to 10 s of Redis's estimate, which at first is far too high.
  maxLoadingRetryTime: 1_000,
};
