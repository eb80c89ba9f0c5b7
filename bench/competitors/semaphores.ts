import { Redis } from 'ioredis';
import { Semaphore } from 'redis-semaphore';
import { importLibrary } from './own.ts';
import { readers } from './read-write.ts';
import { ttlMs } from './ttl.ts';

/** How many may be inside. */
export const permits = 5;

/**
 * @param {object} options of each lock
 * @returns {import('./index.ts').Competitor['open']}
 */
const openOwn =
  (options) =>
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

/**
 * @param {number} limit
 * @returns {import('./index.ts').Competitor['open']}
 */
const openRedisSemaphore =
  (limit) =>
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

/** @type {import('./index.ts').Competitor} */
export const ownSemaphore = { name: 'nestjs-redis-lock, semaphore', group: 'semaphore', open: openOwn({ permits }) };

/** @type {import('./index.ts').Competitor} */
export const redisSemaphoreSemaphore = {
  name: 'redis-semaphore, Semaphore',
  group: 'semaphore',
  open: openRedisSemaphore(permits),
};

/** @type {import('./index.ts').Competitor} */
export const ownReaders = { name: 'nestjs-redis-lock, readers', group: 'readers', open: openOwn({ mode: 'read' }) };

/** No peer has a read lock, but a writer could take all permits of a large semaphore. @type {import('./index.ts').Competitor} */
export const redisSemaphoreReaders = {
  name: 'redis-semaphore, a large Semaphore',
  group: 'readers',
  open: openRedisSemaphore(readers),
};
