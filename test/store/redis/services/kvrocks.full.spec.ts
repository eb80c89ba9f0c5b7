import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { storeContract } from 'nestjs-redis-lock/testing';
import type { FeatureResult } from '../../../../libs/redis-lock/src/cli/conformance/check-feature.js';
import { findKvrocks, startKvrocks, type KvrocksServer } from '../../../../testkit/servers/index.ts';
import { cliJson, runDoctor } from '../../../cli/support/cli.js';
import { ClientFixture } from '../../../support/fixtures/client-fixture.js';
import { describeIf, LONG_COMMAND_TIMEOUT } from '../../../support/servers/redis.js';
import { redisStore } from '../../contract/redis-store.js';
import { opened, testStoreContract } from '../../contract/run-contract.js';

describeIf(findKvrocks() !== undefined, 'kvrocks')('Kvrocks, which calls itself Redis 4', () => {
  const fixture = ClientFixture.of(() => ({}));
  let server: KvrocksServer;
  beforeAll(async () => {
    server = await startKvrocks();
  });
  afterAll(async () => server.stop());

  testStoreContract(storeContract(async () => opened(redisStore(server.url)), { lacks: ['listening'] }));

  test('excludes the callers of several clients from each other, with growing tokens', async () => {
    const clients = [1, 2, 3, 4].map(() =>
      fixture.client({ connection: server.url, commandTimeout: LONG_COMMAND_TIMEOUT }),
    );
    const keys = ['a', 'b', 'c'].map((key) => ({ key, inside: 0, most: 0, tokens: [] as number[] }));
    const callers = clients.flatMap((client) =>
      keys.map(async (seen) => {
        for (let turn = 0; turn < 25; turn++) {
          const lock = await client.acquire(seen.key, { wait: '50s' });
          seen.most = Math.max(seen.most, ++seen.inside);
          seen.tokens.push(lock.fencingToken);
          await client.isLocked(seen.key);
          seen.inside--;
          await lock.release();
        }
      }),
    );
    await Promise.all(callers);
    for (const { most, tokens } of keys) {
      expect(most).toBe(1);
      expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other));
      expect(tokens).toHaveLength(100);
    }
  });

  test('passes the doctor under its own name', async () => {
    const { all } = await runDoctor(['--url', server.url, '--timeout', '15s']);
    expect(all.filter((line) => line.startsWith('FAIL'))).toEqual([]);
    expect(all).toContainEqual(expect.stringMatching(/^PASS version: Kvrocks 2\.14\./));
  });

  test('lacks only the features that the manual names', async () => {
    const { json } = await cliJson<{ features: FeatureResult[] }>([
      'conformance',
      '--url',
      server.url,
      '--timeout',
      '15s',
    ]);
    const lacking = json.features.filter(({ supported }) => !supported).map(({ feature }) => feature);
    expect(lacking).toEqual(['listener count', 'replicas', 'Cluster']);
  });
});
