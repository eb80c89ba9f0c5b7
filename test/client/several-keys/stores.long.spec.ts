import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { Cluster } from 'ioredis';
import { createLockClient, LockBusyError, MemoryLockStore, type LockClient } from 'nestjs-redis-lock/core';
import { makeLost } from 'nestjs-redis-lock/testing';
import { RedlockServers } from '../../store/redlock/servers.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { ClusterFixture } from '../../support/fixtures/cluster-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';
import { opposedPairs } from './opposed.js';

/** What several keys do on every store. `make` gives a client that is connected. */
function severalKeys(make: () => Promise<LockClient>): void {
  test('do not deadlock with [a, b] against [b, a], a hundred times', async () => {
    expect(await opposedPairs([await make(), await make()])).toEqual({ calls: 200, most: 1 });
  }, 180_000);

  test('stay free while one is busy, and all go to a caller that waits', async () => {
    const [client, other] = [await make(), await make()];
    const held = await other.acquire('b');
    const error = await rejection(client.acquire(['a', 'b', 'c'], { wait: 0 }));
    expect(error).toBeInstanceOf(LockBusyError);
    expect(error).toMatchObject({ key: 'b' });
    for (const key of ['a', 'c']) await (await other.acquire(key, { wait: 0 })).release();
    const waiting = client.acquire(['a', 'b', 'c'], { wait: '30s' });
    await held.release();
    const lock = await waiting;
    expect(lock.held).toBe(true);
    for (const key of lock.keys) expect(await other.tryAcquire(key)).toBeNull();
    expect(await lock.release()).toBe('released');
    for (const key of lock.keys) expect(await other.isLocked(key)).toBe(false);
  });

  test('are all lost if one is lost, and the others are released', async () => {
    const client = await make();
    const lock = await client.acquire(['a', 'b', 'c']);
    await makeLost(client, 'b');
    expect(lock.lost).toMatchObject({ key: 'b' });
    expect(await lock.release()).toBe('lost');
    for (const key of ['a', 'c']) expect(await client.isLocked(key)).toBe(false);
  });

  test('each get a growing token', async () => {
    const client = await make();
    const one = await client.acquire(['a', 'b']);
    await one.release();
    const other = await client.acquire(['b', 'a']);
    for (const key of ['a', 'b']) {
      expect(other.fencingTokens.get(key)).toBeGreaterThan(one.fencingTokens.get(key) ?? Infinity);
    }
    await other.release();
  });
}

describe('Several keys in memory', () => {
  let store: MemoryLockStore;
  const clients: LockClient[] = [];
  beforeEach(() => {
    store = new MemoryLockStore();
  });
  afterEach(async () => {
    await Promise.all(clients.splice(0).map(async (client) => client.close()));
  });

  severalKeys(async () => {
    const client = createLockClient({ store, shutdown: { drain: 0 }, logger: { warn: () => {} } });
    clients.push(client);
    return client;
  });
});

describeWithRedisServer('Several keys of a Cluster, in different slots', () => {
  const fixture = ClusterFixture.use();

  severalKeys(async () => {
    const client = fixture.client();
    await client.isLocked('connected');
    return client;
  });

  test('can be locked together in one slot or in several', async () => {
    const slots = ['a', 'b', 'c'].map((key) => fixture.slotOf(key));
    expect(new Set(slots).size).toBe(3);
    const client = fixture.client();
    await client.run(['{tag}a', '{tag}b', 'a{}b', '}{'], async (lock) => {
      expect(lock.held).toBe(true);
      for (const key of lock.keys) expect(await client.isLocked(key)).toBe(true);
    });
    expect(fixture.warnings).toEqual([]);
  });

  test("go ahead of a later caller, also if the tokens of one key's slot are ahead", async () => {
    const [client, other] = [fixture.client(), fixture.client()];
    const redis = new Cluster(fixture.cluster.nodes.map(({ url }) => url));
    fixture.closeLater(() => redis.disconnect());
    const queue = `${fixture.prefix}:{b}:queue`;
    await client.run('a', () => undefined);
    const [counter] = await fixture.redisKeys();
    await redis.set(counter ?? '', (Date.now() + 60_000) * 1_000);
    const held = await other.acquire('b');
    const order: string[] = [];
    const options = { fair: true, wait: '30s' } as const;
    const list = client.run(['a', 'b'], () => order.push('list'), options);
    await waitFor(async () => (await redis.zcard(queue)) === 1);
    // The place is dated by an estimate of the server's clock, which can be a round trip late.
    const [, place] = await redis.zrange(queue, 0, 0, 'WITHSCORES');
    expect(Number(place) / 1_000).toBeLessThan(Date.now() + 10_000);
    await waitFor(() => Date.now() > Number(place) / 1_000);
    const later = other.run('b', () => order.push('later'), options);
    await waitFor(async () => (await redis.zcard(queue)) === 2);
    await Promise.all([held.release(), list, later]);
    expect(order).toEqual(['list', 'later']);
  });
});

describeWithRedisServer('Several keys on Redlock', () => {
  const servers = RedlockServers.use(3);
  severalKeys(async () => servers.connectedClient());

  test('are held on a majority of servers, and leave nothing behind', async () => {
    const client = await servers.connectedClient();
    await client.run(['a', 'b'], async (lock) => {
      expect(lock.nodes).toBeGreaterThanOrEqual(2);
      expect((await servers.holds('b')).flat().length).toBeGreaterThanOrEqual(2);
    });
    await servers.expectNothingLeft();
  });
});
