import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { createLockClient } from 'nestjs-redis-lock/core';
import { storeContract, type StoreUnderTest } from 'nestjs-redis-lock/testing';
import type { FeatureResult } from '../../../../libs/redis-lock/src/cli/conformance/check-feature.js';
import { RedisLockStore } from '../../../../libs/redis-lock/src/store/redis/redis.store.js';
import { startRedis, type RedisServer } from '../../../../testkit/servers/index.ts';
import { PROFILES, Service, type Profile } from '../../../../testkit/network/service-profiles.ts';
import { cliJson, runDoctor } from '../../../cli/support/cli.js';
import { describeWithRedisServer, uniquePrefix } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { opened, testStoreContract } from '../../contract/run-contract.js';

describeWithRedisServer('The Redis store under the rules of', () => {
  describe.each(Object.entries<Profile>(PROFILES))('%s', (_, profile) => {
    let server: RedisServer;
    let service: Service;

    beforeAll(async () => {
      server = await startRedis();
      service = await Service.before(server.port, profile);
    });

    afterAll(async () => {
      service.network.close();
      await server.stop();
    });

    const open = async (): Promise<StoreUnderTest> => {
      const options = { prefix: uniquePrefix(), commandTimeoutMs: 10_000, warnings: { warn: () => {} } };
      return opened(new RedisLockStore({ ...options, connection: service.connection }));
    };
    testStoreContract(storeContract(open, { lacks: ['listening'] }));

    test('idempotent calls run once, also in a burst and behind a holder, and free their locks', async () => {
      const options = { connection: service.connection, prefix: uniquePrefix(), commandTimeout: 10_000, wait: 30_000 };
      const clients = [createLockClient(options), createLockClient(options)];
      const keys = Array.from({ length: 20 }, (_, index) => `pay:${index}`);
      const runs: string[] = [];
      try {
        for (let round = 0; round < 2; round++) {
          const calls = clients.flatMap((client) =>
            keys.map(async (key) => client.idempotent(key, () => (runs.push(key), key))),
          );
          expect(await Promise.all(calls)).toEqual([...keys, ...keys]);
        }
        expect(runs.toSorted()).toEqual(keys.toSorted());
        for (const key of keys) await waitFor(async () => !(await clients[0]?.isLocked(key)));
      } finally {
        await Promise.all(clients.map(async (client) => client.close()));
      }
    });

    const flags = (): string[] => {
      const { url, port } = service.network;
      return [...(profile.clusterApi ? ['--cluster', `127.0.0.1:${port}`] : ['--url', url]), '--timeout', '15s'];
    };

    test('the doctor finds no fault, lists the differences, and passes no check for which INFO lacks the data', async () => {
      const { all } = await runDoctor(flags());
      expect(all.filter((line) => line.startsWith('FAIL'))).toEqual([]);
      const relays = profile.shardsChannels ?? profile.notInScripts;
      expect(all).toContain(`PASS role: A master${profile.clusterApi ? '' : ', sharded behind one endpoint'}`);
      expect(all).toContain(`PASS messages: Delivered${relays ? ": scripts can't publish, so clients do" : ''}`);
      const untold = all.filter((line) => line.includes('INFO does not report')).map((line) => line.split(':')[0]);
      expect(untold).toEqual(profile.info ? ['WARN eviction', 'SKIP replicas', 'SKIP min-replicas'] : []);
    });

    test('conformance finds the features that the store has', async () => {
      const { json } = await cliJson<{ features: FeatureResult[] }>(['conformance', ...flags()]);
      expect(json.features.flatMap(({ broken }) => broken)).toEqual([]);
      const skipped = json.features.filter(({ supported }) => !supported).map(({ feature }) => feature);
      expect(skipped).toEqual([
        'listener count',
        'Redlock node',
        'Redlock hints',
        ...(profile.clusterApi ? [] : ['Cluster']),
      ]);
    });
  });
});
