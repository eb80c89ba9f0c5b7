import { Redis } from 'ioredis';
import { Verrou } from '@verrou/core';
import { redisStore } from '@verrou/core/drivers/redis';
import type { Competitor } from './index.ts';
import { ttlMs } from './ttl.ts';

export const verrou: Competitor = {
  name: '@verrou/core',
  group: 'peer',
  async open(url, { retryMs }) {
    const redis = new Redis(url);
    const locks = new Verrou({
      default: 'redis',
      stores: { redis: { driver: redisStore({ connection: redis }) } },
    });
    return {
      async acquire(key) {
        const lock = locks.createLock(key, ttlMs);
        if (!(await lock.acquire({ retry: { delay: retryMs } }))) throw new Error(`"${key}" was not obtained`);
        return () => lock.release();
      },
      close: () => redis.disconnect(),
    };
  },
};
