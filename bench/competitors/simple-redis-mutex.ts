import { createClient } from 'redis';
import { lock } from 'simple-redis-mutex';
import type { Competitor } from './index.ts';
import { ttlMs } from './ttl.ts';

export const simpleRedisMutex: Competitor = {
  name: 'simple-redis-mutex',
  group: 'peer',
  async open(url) {
    const redis = createClient({ url });
    redis.on('error', () => {});
    await redis.connect();
    return {
      acquire: (key) => lock(redis, key, { timeout: ttlMs, pollingInterval: 1_000 }),
      close: () => redis.destroy(),
    };
  },
};
