// Callers share one run of some work under a lock. `acquire` is the whole call, so nothing is left to release.
import type { Competitor } from './index.ts';
import { importLibrary } from './own.ts';
import { redisSemaphore } from './redis-semaphore.ts';
import { ttlMs } from './ttl.ts';

const nothing = async () => {};

export const ownCoalesce: Competitor = {
  name: 'nestjs-redis-lock, coalesce',
  group: 'coalesce',
  async open(url, { lib }) {
    const { createLockClient } = await importLibrary(lib);
    const client = createLockClient({ connection: url, ttl: ttlMs, wait: Infinity });
    return {
      acquire: async (key) => client.run(key, nothing, { coalesce: 'running' }).then(() => nothing),
      close: () => client.close(),
    };
  },
};

/** No peer has this feature, so its callers share a promise. */
export const redisSemaphoreCoalesce: Competitor = {
  name: 'redis-semaphore, a shared promise',
  group: 'coalesce',
  async open(url, options) {
    const locks = await redisSemaphore.open(url, options);
    const runs = new Map<string, Promise<typeof nothing>>();
    const run = async (key: string) => {
      const release = await locks.acquire(key);
      await nothing();
      runs.delete(key);
      await release();
      return nothing;
    };
    return { acquire: async (key) => runs.getOrInsertComputed(key, run), close: locks.close };
  },
};
