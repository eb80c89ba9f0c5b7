import { Redis } from 'ioredis';
import { createLock, IoredisAdapter } from 'redlock-universal';
import { ttlMs } from './ttl.ts';

/** @type {import('./index.ts').Competitor} */
export const redlockUniversal = {
  name: 'redlock-universal',
  group: 'peer',
  async open(url, { retryMs }) {
    const redis = new Redis(url);
    const options = {
      adapter: new IoredisAdapter(redis),
      ttl: ttlMs,
      retryAttempts: 1e9,
      retryDelay: retryMs,
      performance: /** @type {const} */ ('lean'),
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
