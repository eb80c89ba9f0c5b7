import { describe, expect, test } from '@jest/globals';
import { createLockClient, MemoryLockStore } from 'nestjs-redis-lock';
import { Link, sleep } from '../../support/link.js';
import { withFakeTimers } from '../../support/no-time.js';
import { describeWithRedis, newRedis, sharedRedisUrl } from '../../support/redis.js';
import { waitFor } from '../../support/wait-for.js';
import { limitOf, type Key } from './kinds.js';
import { MemoryWorld } from './memory-world.js';
import { RedisWorld } from './redis-world.js';
import type { World } from './world.js';

const logger = { warn: (): void => undefined };

describe('Bugs that random callers found', () => {
  test('fair callers that wait behind minHold are all served', async () =>
    withFakeTimers(async () => {
      const store = new MemoryLockStore();
      await using client = createLockClient({ store, logger });
      // A process that crashes with the lock.
      await store.acquire({ key: 'k', member: 'crashed#1', leaseMs: 300, withinMs: 1_000 });
      const callers = Array.from({ length: 3 }, async () =>
        client.run('k', () => 'ran', { fair: true, minHold: 60, wait: '8s' }),
      );
      expect(await Promise.all(callers)).toEqual(['ran', 'ran', 'ran']);
    }));

  test('a fair caller sends its own attempt if the caller ahead of it leaves with an attempt in flight', async () =>
    withFakeTimers(async () => {
      const store = new MemoryLockStore();
      const link = new Link(store);
      await using client = createLockClient({ store: link, logger });
      // A process that crashes with the lock.
      await store.acquire({ key: 'k', member: 'crashed#1', leaseMs: 2_000, withinMs: 1_000 });
      const first = new AbortController();
      const gone = client.acquire('k', { fair: true, wait: '8s', signal: first.signal }).catch(() => 'gone');
      const next = client.run('k', () => 'ran', { fair: true, wait: '8s' });
      await sleep(1_000);
      // They poll after 1.5 s; the first caller aborts before the reply arrives.
      Object.assign(link.faults, { lateReplies: 1, byMs: 200 });
      await sleep(600);
      first.abort();
      expect(await Promise.all([gone, next])).toEqual(['gone', 'ran']);
    }));

  test('a grant that is being confirmed is not released when an earlier reply arrives', async () =>
    withFakeTimers(async () => {
      const store = new MemoryLockStore();
      const link = new Link(store);
      await using client = createLockClient({ store: link, logger });
      await using other = createLockClient({ store, logger });
      // Opens the inbox.
      const before = await other.acquire('k');
      const opening = client.acquire('k');
      await sleep(20);
      await before.release();
      await (await opening).release();

      const held = await other.acquire('k');
      Object.assign(link.faults, { lateReplies: 2, byMs: 50 });
      const waiting = client.acquire('k');
      await sleep(10);
      // The grant arrives at once, before the reply that says that the caller is queued.
      await held.release();
      await using lock = await waiting;
      await sleep(20);
      expect([lock.held, await other.tryAcquire('k')]).toEqual([true, null]);
    }));

  test.each(['a', 'pool'] as const)(
    'force-releasing a grant in memory costs no other waiter its place: %s',
    async (key) => expect(await nextAfterEndedGrant(new MemoryWorld(), key)).toBe('granted#2'),
  );
});

describeWithRedis('Bugs that random callers found in Redis', () => {
  test.each(['a', 'pool'] as const)('force-releasing a grant costs no other waiter its place: %s', async (key) => {
    const redis = newRedis();
    try {
      expect(await nextAfterEndedGrant(new RedisWorld(sharedRedisUrl(), redis), key)).toBe('granted#2');
    } finally {
      redis.disconnect();
    }
  });
});

/** Returns the member that gets a lock if a single attempt arrives after an unconfirmed grant has expired. */
async function nextAfterEndedGrant(world: World, key: Key): Promise<string> {
  await world.open();
  try {
    const { link } = world.station(0);
    const limit = limitOf(key);
    const share = limit > 1 ? { permits: limit, limit } : undefined;
    const asks = { key, share, leaseMs: 5_000, withinMs: 10_000 };
    const queue = { unseen: true };
    await link.acquire({ ...asks, member: 'first#1' });
    await link.acquire({ ...asks, member: 'granted#1', queue });
    await link.acquire({ ...asks, member: 'granted#2', queue });
    await link.release({ key, share, member: 'first#1', minHoldMs: 0 });
    await world.expire(key);
    return await waitFor(async () => {
      const reply = await link.acquire({ ...asks, member: 'once#1' });
      const owner = reply.status === 'held' ? reply.holder : 'once#1';
      return owner !== 'granted#1' && owner;
    });
  } finally {
    await world.close();
  }
}
