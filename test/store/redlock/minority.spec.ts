import { describe, expect, jest, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import { COOLDOWN_FIELD } from '../../../libs/redis-lock/src/store/layout.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import type { VirtualServer } from '../../support/virtual/virtual-server.js';

const RIVAL = 'rival#1/1767225600000000';

const fixture = VirtualFixture.use('redlock');
const server = (index: number): VirtualServer => fixture.servers[index] as VirtualServer;

async function connectedClient(): Promise<LockClient> {
  const client = fixture.client();
  await fixture.sleep(100);
  return client;
}

/** Gives a key to a rival on one server. */
async function occupy(index: number, key: string, ms: number, field = RIVAL): Promise<void> {
  await server(index).redis.hset(fixture.redisKey(key), field, '1');
  await server(index).redis.pexpire(fixture.redisKey(key), ms);
}

describe('A lock that starts on a bare majority', () => {
  test.each([
    [100, 500],
    [700, 1_500],
  ])('survives the loss of a server, if the rival leaves after %d ms, from %d ms on', async (rivalMs, repairMs) => {
    const client = await connectedClient();
    await occupy(0, 'order', rivalMs);
    const lock = await client.acquire('order');
    await fixture.sleep(repairMs - 10);
    expect(lock.nodes).toBe(2);
    await fixture.sleep(20);
    expect(lock.nodes).toBe(3);
    fixture.cutOff(client, [server(1)]);
    await fixture.sleep(60_000);
    expect(await lock.release()).toBe('released');
  });

  test('keeps its fixed lease, and the copy ends one nodeTimeout earlier', async () => {
    const client = await connectedClient();
    await occupy(0, 'order', 100);
    await client.acquire('order', { ttl: '5s', renew: false });
    await fixture.sleep(2_000);
    const leases = await Promise.all(fixture.servers.map(async ({ redis }) => redis.pttl(fixture.redisKey('order'))));
    expect(leases).toEqual([2_950, 3_000, 3_000].map((ms) => expect.closeTo(ms, -1)));
  });

  test.each([490, 505, 515, 525, 535])('leaves nothing if it is released after %d ms', async (ms) => {
    const client = await connectedClient();
    fixture.latency = 20;
    await occupy(0, 'order', 100);
    const lock = await client.acquire('order');
    await fixture.sleep(ms);
    expect(await lock.release()).toBe('released');
    await fixture.sleep(2_000);
    await fixture.expectNothingLeft();
  });

  test('is neither restored nor released under its holder once its majority is gone', async () => {
    const client = await connectedClient();
    await occupy(0, 'order', 100);
    await client.acquire('order');
    await server(1).redis.del(fixture.redisKey('order'));
    await fixture.sleep(2_000);
    const copies = await Promise.all(fixture.servers.map(async ({ redis }) => redis.exists(fixture.redisKey('order'))));
    expect(copies).toEqual([0, 0, 1]);
  });

  test('extends a copy that is just being written, and without fencing writes no counter', async () => {
    const client = fixture.client({ fencing: false });
    await fixture.sleep(100);
    fixture.latency = 20;
    await occupy(0, 'order', 100);
    const lock = await client.acquire('order', { ttl: '3s', renew: false, wait: 0 });
    await fixture.sleep(508);
    await lock.extend('1m');
    await fixture.sleep(5_000);
    expect(await fixture.redis.keys('*')).toEqual([fixture.redisKey('order')]);
  });
});

test.each([true, false])(
  'A lock that all reachable servers have costs no further command (all up: %s)',
  async (isUp) => {
    server(2).isUp = isUp;
    const client = await connectedClient();
    const log = await fixture.commandLog();
    await client.acquire('order');
    await fixture.sleep(2_000);
    expect(await log.ofKey(fixture.redisKey('order'))).toHaveLength(1);
  },
);

describe('A server that goes down just after it has granted a lock keeps nothing', () => {
  test.each<[string, () => Promise<unknown>, boolean]>([
    ['of a failed attempt', async () => Promise.all([occupy(1, 'order', 100), occupy(2, 'order', 100)]), false],
    [
      'under a token that was replaced',
      async () => Promise.all(fixture.servers.map(async ({ redis }) => redis.set('test:fence', Date.now() * 1_001))),
      true,
    ],
  ])('%s', async (_, prepare, ran) => {
    const client = await connectedClient();
    await prepare();
    fixture.latency = 20;
    const outcome = client.tryRun('order', () => 1);
    await fixture.sleep(15);
    server(0).isUp = false;
    expect(await outcome).toMatchObject({ ran });
    await fixture.sleep(5_000);
    expect(await fixture.isFree('order')).toBe(false);
    server(0).isUp = true;
    await fixture.sleep(5_000);
    await fixture.expectNothingLeft();
  });
});

describe('With one server down, an interval that finds another server taken', () => {
  test.each([
    ['by a rival runs once that has withdrawn', RIVAL, 'ran'],
    ['by a cooldown is skipped', COOLDOWN_FIELD, undefined],
  ])('%s', async (_, field, result) => {
    server(2).isUp = false;
    const client = await connectedClient();
    await occupy(1, 'scheduler:poll', 200, field);
    expect(await client.isLocked('scheduler:poll')).toBe(true);
    expect(await client.guard('poll', () => 'ran', { every: '1m' })()).toBe(result);
  });
});

test('A read-only server is logged, although resent releases keep dropping its connection', async () => {
  const client = await connectedClient();
  const locks = await Promise.all(Array.from({ length: 100 }, async (_, at) => client.acquire(`order:${at}`)));
  // The first refusal then comes well before the reply to a probe.
  server(0).argumentMs = 0.02;
  server(0).refusal = 'READONLY';
  await Promise.all(locks.map(async (lock) => lock.release()));
  await fixture.sleep(4_000);
  expect(fixture.warnings).toEqual([expect.stringMatching(/^\[REDIS_REFUSING\] Node 1 of 3: .*READONLY/)]);
  server(0).refusal = undefined;
  await fixture.sleep(2_000);
  expect(fixture.warnings.slice(1)).toEqual([expect.stringMatching(/^\[REDIS_RECOVERED\] Node 1 of 3/)]);
});

test('A server that returns gets the release that it missed, but not its repeat after the cooldown', async () => {
  const client = await connectedClient();
  const lock = await client.acquire('order', { minHold: 1_000 });
  server(0).isUp = false;
  fixture.disconnect(client);
  await fixture.sleep(500);
  expect(await lock.release()).toBe('kept');
  await fixture.sleep(2_000);
  const resent = jest.spyOn(server(0), 'run');
  server(0).isUp = true;
  await fixture.sleep(5_000);
  expect(resent.mock.calls.flat(2).filter((arg) => arg === fixture.redisKey('order'))).toHaveLength(1);
});
