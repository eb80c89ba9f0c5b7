import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { storeContract } from 'nestjs-redis-lock/testing';
import { fencedWriteScript } from '../../../../libs/redis-lock/src/store/redis/fenced-writes.js';
import { renewAllScript } from '../../../../libs/redis-lock/src/store/redis/scripts/renew.js';
import { keepTraceScript, readTraceScript } from '../../../../libs/redis-lock/src/store/redis/scripts/trace.js';
import { RedlockLockStore } from '../../../../libs/redis-lock/src/store/redlock/redlock.store.js';
import { findLua54, findRedisServer } from '../../../../testkit/servers/find-binary.mjs';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeIf, uniquePrefix } from '../../../support/servers/redis.js';
import { digestsIn } from '../../../support/inspecting/scripts.js';
import { redisStore } from '../../contract/redis-store.js';
import { opened, REDLOCK_WITHOUT } from '../../contract/run-contract.js';
import { RedlockServers } from '../../redlock/servers.js';
import { digestOf, Recorder } from './recorder.js';

const describeWithLua = describeIf(Boolean(findLua54() && findRedisServer()), 'lua5.4 and redis-server');

describeWithLua('In Lua 5.4, which Dragonfly runs', () => {
  const fixture = LockFixture.use();
  const servers = RedlockServers.use(3);
  const recorder = new Recorder();
  beforeAll(() => recorder.start());
  afterAll(() => void jest.restoreAllMocks());

  const redlock = (): RedlockLockStore =>
    new RedlockLockStore({
      nodes: servers.urls,
      prefix: uniquePrefix(),
      nodeTimeoutMs: 5_000,
      commandTimeoutMs: 10_000,
      fencing: true,
      warnings: { warn: () => {} },
    });

  test('every script sends the same commands and returns the same replies as in Redis, throughout the contract', async () => {
    const checks = [
      ...storeContract(async () => opened(redisStore(fixture.server.url)), { lacks: [] }),
      ...storeContract(async () => opened(redlock()), { lacks: REDLOCK_WITHOUT }),
    ].values();
    const work = async (): Promise<void> => {
      for (const { skip, run } of checks) if (!skip) await run();
    };
    await Promise.all(Array.from({ length: 8 }, work));
    // The contract doesn't get to these. Calls that start together are batched.
    const client = fixture.client();
    const keys = ['alone', 'alone', ...Array.from({ length: 8 }, (_, index) => `batched:${index % 6}`)];
    for (const key of keys.slice(0, 2)) await client.idempotent(key, () => key);
    for (let round = 0; round < 2; round++)
      expect(await Promise.all(keys.map(async (key) => client.idempotent(key, () => key)))).toEqual(keys);
    for (const args of [
      [2, '', 60_000, 'a'],
      [1, '', '', 'b'],
      [3, 60_000, ''],
    ])
      await fixture.redis.call('eval', fencedWriteScript.lua, 2, 'value', 'written', ...args);
    for (const { lua } of [renewAllScript, keepTraceScript, readTraceScript])
      await fixture.redis.call('eval', lua, 1, 'trace', 'a', 60_000);

    const digests = [...(await digestsIn('redis')), ...(await digestsIn('redlock'))];
    expect(digests).toContain(fencedWriteScript.sha);
    expect(digests.map((sha) => recorder.differenceOf(sha)).filter(Boolean)).toEqual([]);
  }, 180_000);

  test.each([
    ['return math.max(ARGV[1], 1)', 'attempt to compare'],
    ['return unpack(ARGV)', 'no global unpack'],
    ['return ARGV[1] / 2', 'Lua 5.4: 5.0'],
    ["redis.call('ECHO', 'a' .. ARGV[1] / 2)", 'ECHO, a5.0'],
    ["return string.format('%d', ARGV[1] / 3)", 'no integer representation'],
    ["redis.call('ZADD', 'z', 1, 'a') return #redis.call('ZSCORE', 'z', 'a')", 'length of a number'],
  ])('a script that works only in Redis is detected: %s', async (lua, difference) => {
    await fixture.redis.call('eval', lua, 0, 10);
    expect(recorder.differenceOf(digestOf(lua))).toContain(difference);
  });
});
