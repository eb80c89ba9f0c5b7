import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createLockClient, LockBusyError, MemoryLockStore, type LockClient } from 'nestjs-redis-lock/core';
import { makeLost } from 'nestjs-redis-lock/testing';
import { RedlockServers } from '../../store/redlock/servers.js';
import { rejection } from '../../support/outcomes.js';
import { describeWithRedisServer } from '../../support/redis.js';
import { ClusterFixture } from '../../support/cluster-fixture.js';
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
