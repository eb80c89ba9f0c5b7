import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { startCluster, startNodes, startSentinelGroup } from '../../../../scripts/lib/topologies/index.mjs';
import type { LockStore } from 'nestjs-redis-lock/store';
import type { StorePart } from 'nestjs-redis-lock/testing';
import { describeWithRedisServer, uniquePrefix } from '../../../support/redis.js';
import { eachCommand, opened, REDLOCK_WITHOUT, testStoreContract } from '../../contract/run-contract.js';

// From here on everything that is imported has ioredis 6; so nothing above may import the library.
jest.unstable_mockModule('ioredis', async () => import('ioredis6'));
const ioredis6 = await import('ioredis6');
const { storeContract } = await import('nestjs-redis-lock/testing');
const { RedisLockStore } = await import('../../../../libs/redis-lock/src/store/redis/redis.store.js');
const { RedlockLockStore } = await import('../../../../libs/redis-lock/src/store/redlock/redlock.store.js');

interface Servers {
  stop(): Promise<unknown>;
  /** A store on these servers. */
  store(): LockStore;
}

type Lacks = readonly StorePart[];

const COMMON = { commandTimeoutMs: 10_000, warnings: { warn: () => undefined } };

describeWithRedisServer('A library with ioredis 6', () => {
  describe.each<[string, Lacks, () => Promise<Servers>]>([
    [
      'Sentinels',
      [],
      async () => {
        const { connection, stop } = await startSentinelGroup();
        return { stop, store: () => new RedisLockStore({ ...COMMON, connection, prefix: uniquePrefix() }) };
      },
    ],
    [
      'a Cluster',
      ['listening'],
      async () => {
        const cluster = await startCluster();
        const connection = { cluster: cluster.seeds };
        const store = (): LockStore => new RedisLockStore({ ...COMMON, connection, prefix: uniquePrefix() });
        return { stop: async () => cluster.stop(), store };
      },
    ],
    [
      'three independent servers',
      REDLOCK_WITHOUT,
      async () => {
        const started = await startNodes(3);
        const options = { ...COMMON, nodes: started.map(({ url }) => url), nodeTimeoutMs: 5_000, fencing: true };
        return {
          stop: async () => Promise.all(started.map(async (server) => server.stop())),
          store: () => new RedlockLockStore({ ...options, prefix: uniquePrefix() }),
        };
      },
    ],
  ])('on %s', (_, lacks, start) => {
    let servers: Servers;
    beforeAll(async () => {
      servers = await start();
    });
    afterAll(async () => servers.stop());

    test('runs on ioredis 6', async () => {
      expect(await import('ioredis')).toHaveProperty('Redis', ioredis6.Redis);
    });

    testStoreContract(eachCommand(storeContract(async () => opened(servers.store()), { lacks })));
  });
});
