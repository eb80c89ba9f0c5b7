import { createClient } from 'redis';
import { Redlock } from '@redis-kit/lock';
import type { Competitor } from './index.ts';
import { ttlMs } from './ttl.ts';

export const redisKitLock: Competitor = {
  name: '@redis-kit/lock',
  group: 'peer',
  async open(url, { retryMs }) {
    const redis = createClient({ url });
    redis.on('error', () => {});
    await redis.connect();
    const redlock = new Redlock([redis], {
      retryDelayMs: retryMs,
      retryJitterMs: 0,
      maxRetryAttempts: 1e9,
    });
    return {
      async acquire(key) {
        const lock = await redlock.acquire(key, ttlMs);
        if (!lock) throw new Error(`"${key}" was not obtained`);
        return () => lock.release();
      },
      close: () => redis.destroy(),
    };
  },
};
