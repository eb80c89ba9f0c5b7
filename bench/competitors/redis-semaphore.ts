import { Cluster, Redis } from 'ioredis';
import { Mutex } from 'redis-semaphore';
import type { Competitor } from './index.ts';
import { ttlMs } from './ttl.ts';

export const redisSemaphore: Competitor = {
  name: 'redis-semaphore',
  group: 'peer',
  async open(url, { retryMs, cluster }) {
    const redis = cluster ? new Cluster(cluster) : new Redis(url);
    const options = { lockTimeout: ttlMs, acquireTimeout: Infinity, retryInterval: retryMs, refreshInterval: 0 };
    return {
      async acquire(key) {
        const mutex = new Mutex(redis, key, options);
        await mutex.acquire();
        return () => mutex.release();
      },
      close: () => redis.disconnect(),
    };
  },
};
