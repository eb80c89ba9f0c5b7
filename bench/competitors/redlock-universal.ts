import { Redis } from 'ioredis';
import { createLock, IoredisAdapter } from 'redlock-universal';
import type { Competitor } from './index.ts';
import { ttlMs } from './ttl.ts';

export const redlockUniversal: Competitor = {
  name: 'redlock-universal',
  group: 'peer',
  async open(url, { retryMs }) {
    const redis = new Redis(url);
    const options = {
      adapter: new IoredisAdapter(redis),
      ttl: ttlMs,
      retryAttempts: 1e9,
      retryDelay: retryMs,
      performance: 'lean' as const,
    };
    return {
      async acquire(key) {
        const lock = createLock({ ...options, key });
        const handle = await lock.acquire();
        return () => lock.release(handle);
      },
      close: () => redis.disconnect(),
    };
  },
};
