import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { RedlockMutex } from 'redis-semaphore';
import { startNodes } from '../../testkit/topologies/index.ts';
import type { Competitor } from './index.ts';
import { importLibrary } from './own.ts';
import { ttlMs } from './ttl.ts';

const count = 5;
const release = `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end`;

/**
 * What any lock over several servers costs at least: all are asked at once, and it goes on when a majority has answered.
 */
function majorityOf(asked: Promise<boolean>[]) {
  const enough = Math.floor(asked.length / 2) + 1;
  return new Promise((resolve, reject) => {
    let [yes, no] = [0, 0];
    for (const one of asked) {
      one.then(
        (isGood) => {
          if (isGood && ++yes === enough) resolve(undefined);
          else if (!isGood && ++no === enough) reject(new Error('It is held'));
        },
        () => ++no === enough && reject(new Error('Out of reach')),
      );
    }
  });
}

export const majority: Competitor = {
  name: 'a bare majority',
  group: 'nodes',
  waits: false,
  async open() {
    const servers = await startNodes(count);
    const clients = servers.map(({ url }) => new Redis(url));
    const [sha = ''] = (await Promise.all(clients.map(async (redis) => redis.script('LOAD', release)))) as string[];
    return {
      async acquire(key) {
        const token = randomUUID();
        await majorityOf(clients.map(async (redis) => (await redis.set(key, token, 'PX', ttlMs, 'NX')) === 'OK'));
        return () => majorityOf(clients.map(async (redis) => (await redis.evalsha(sha, 1, key, token)) === 1));
      },
      close: () => clients.forEach((redis) => redis.disconnect()),
    };
  },
};

export const ownNodes: Competitor = {
  name: 'nestjs-redis-lock, 5 nodes',
  group: 'nodes',
  async open(_, { lib }) {
    const { createLockClient } = await importLibrary(lib);
    const servers = await startNodes(count);
    const client = createLockClient({ nodes: servers.map(({ url }) => url), ttl: ttlMs, wait: Infinity });
    // All five have to be connected.
    for (let held = 0; held < count;) {
      const handle = await client.acquire('open');
      await delay(50);
      held = handle.nodes;
      await handle.release();
    }
    return {
      async acquire(key) {
        const handle = await client.acquire(key);
        return () => handle.release();
      },
      close: () => client.close(),
    };
  },
};

export const redisSemaphoreNodes: Competitor = {
  name: 'redis-semaphore, RedlockMutex',
  group: 'nodes',
  async open(_, { retryMs }) {
    const clients = (await startNodes(count)).map(({ url }) => new Redis(url));
    const options = { lockTimeout: ttlMs, acquireTimeout: Infinity, retryInterval: retryMs, refreshInterval: 0 };
    return {
      async acquire(key) {
        const mutex = new RedlockMutex(clients, key, options);
        await mutex.acquire();
        return () => mutex.release();
      },
      close: () => clients.forEach((redis) => redis.disconnect()),
    };
  },
};
