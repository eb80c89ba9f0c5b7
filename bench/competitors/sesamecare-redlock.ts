import { Redis } from 'ioredis';
import { Redlock } from '@sesamecare-oss/redlock';
import type { Competitor } from './index.ts';
import { ttlMs } from './ttl.ts';

export const sesamecareRedlock: Competitor = {
  name: '@sesamecare-oss/redlock',
  group: 'peer',
  async open(url, { retryMs }) {
    const redis = new Redis(url);
    const redlock = new Redlock([redis], { retryCount: -1, retryDelay: retryMs, retryJitter: 0 });
    redlock.on('error', () => {}); // one event for every attempt that finds the key held
    return {
      async acquire(key) {
        const lock = await redlock.acquire([key], ttlMs);
        return () => lock.release();
      },
      close: () => redis.disconnect(),
    };
  },
};
