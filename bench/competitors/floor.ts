import { randomUUID } from 'node:crypto';
import { Redis } from 'ioredis';
import type { Competitor } from './index.ts';
import { ttlMs } from './ttl.ts';

const release = `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end`;

/** What any lock on Redis costs at least: one command to take it, one script to give it back. */
export const floor: Competitor = {
  name: 'floor',
  group: 'floor',
  waits: false,
  async open(url) {
    const redis = new Redis(url);
    const sha = (await redis.script('LOAD', release)) as string;
    return {
      async acquire(key) {
        const token = randomUUID();
        const taken = await redis.set(key, token, 'PX', ttlMs, 'NX');
        if (taken !== 'OK') throw new Error(`"${key}" is held`);
        return () => redis.evalsha(sha, 1, key, token);
      },
      close: () => redis.disconnect(),
    };
  },
};
