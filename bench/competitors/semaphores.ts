import { Redis } from 'ioredis';
import { Semaphore } from 'redis-semaphore';
import type { Competitor } from './index.ts';
import { importLibrary } from './own.ts';
import { readers } from './read-write.ts';
import { ttlMs } from './ttl.ts';

/** How many may be inside. */
export const permits = 5;

/** @param options of each lock */
const openOwn =
  (options: object): Competitor['open'] =>
  async (url, { lib }) => {
    const { createLockClient } = await importLibrary(lib);
    const client = createLockClient({ connection: url, ttl: ttlMs, wait: Infinity });
    return {
      async acquire(key) {
        const handle = await client.acquire(key, options);
        return () => handle.release();
      },
      close: () => client.close(),
    };
  };

const openRedisSemaphore =
  (limit: number): Competitor['open'] =>
  async (url, { retryMs }) => {
    const redis = new Redis(url);
    const options = {
      lockTimeout: ttlMs,
      acquireTimeout: Infinity,
      retryInterval: retryMs,
      onLockLost: () => {},
      refreshInterval: 0,
    };
    return {
      async acquire(key) {
        const semaphore = new Semaphore(redis, key, limit, options);
        await semaphore.acquire();
        return () => semaphore.release();
      },
      close: () => redis.disconnect(),
    };
  };

export const ownSemaphore: Competitor = {
  name: 'nestjs-redis-lock, semaphore',
  group: 'semaphore',
  open: openOwn({ permits }),
};

export const redisSemaphoreSemaphore: Competitor = {
  name: 'redis-semaphore, Semaphore',
  group: 'semaphore',
  open: openRedisSemaphore(permits),
};

export const ownReaders: Competitor = {
  name: 'nestjs-redis-lock, readers',
  group: 'readers',
  open: openOwn({ mode: 'read' }),
};

/** No peer has a read lock, but a writer could take all permits of a large semaphore. */
export const redisSemaphoreReaders: Competitor = {
  name: 'redis-semaphore, a large Semaphore',
  group: 'readers',
  open: openRedisSemaphore(readers),
};
