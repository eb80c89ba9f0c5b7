import { describe, expect, test } from '@jest/globals';
import { createLockClient, MemoryLockStore } from 'nestjs-redis-lock';
import type { LockStore } from 'nestjs-redis-lock/store';
import { leaseNow } from '../../../libs/redis-lock/src/store/memory/lease-clock.js';
import { StoreFixture } from '../../store/redis/store-fixture.js';
import { Link, sleep } from '../../support/doubles/link.js';
import { withFakeTimers } from '../../support/time/no-time.js';
import { describeWithRedis } from '../../support/servers/redis.js';

const logger = { warn: (): void => undefined };

describe('Bugs that random runs found', () => {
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

  test('a late grant message does not end the lock of the remaining readers', async () =>
    withFakeTimers(async () => {
      const store = new MemoryLockStore();
      const link = new Link(store);
      await using readers = createLockClient({ store: link, logger });
      await using writers = createLockClient({ store, logger });
      const writer = await writers.readWrite('doc').write.acquire();
      const { read } = readers.readWrite('doc');
      const waiting = [read.acquire(), read.acquire()];
      await sleep(20);
      // They find out by asking that it is their turn, after 1.5 s.
      Object.assign(link.faults, { lateGrants: 1, byMs: 2_000 });
      await writer.release();
      const [first, second] = await Promise.all(waiting);
      await first?.release();
      await sleep(2_500);
      const isOpen = (await writers.readWrite('doc').write.tryAcquire()) !== null;
      expect({ isHeld: second?.held, isOpen }).toEqual({ isHeld: true, isOpen: false });
      await second?.release();
    }));
});

describeWithRedis('Expiring a grant manually keeps the other waiters in the queue', () => {
  const fixture = StoreFixture.use();

  test.each([1, 3])('in Redis, with %d permits', async (limit) => {
    const { redis, store } = fixture;
    const name = fixture.redisKey('k');
    const expire = async (): Promise<unknown> =>
      limit === 1 ? redis.pexpire(name, 0) : redis.zadd(name, 1, ...(await redis.zrange(name, 0, 0)));
    expect(await attemptAfter(expire, store, limit)).toMatchObject({ holder: 'granted#2' });
  });

  test.each([1, 3])('in memory, with %d permits', async (limit) => {
    const store = new MemoryLockStore();
    fixture.closeLater(async () => store.close());
    const expire = (): void => {
      const [hold, expiresAt] = [store['holds'].find('k'), leaseNow()];
      if (hold) store['holds'].put('k', { member: hold.member, token: hold.token, expiresAt });
      for (const holder of store['shares']['holdersOf']('k')) Object.assign(holder, { expiresAt, confirmed: true });
    };
    expect(await attemptAfter(expire, store, limit)).toMatchObject({ holder: 'granted#2' });
  });
});

/** The reply to a single attempt, after the grant to the first of a client's two waiters has ended. */
async function attemptAfter(expire: () => unknown, store: LockStore, limit: number): Promise<unknown> {
  const share = limit > 1 ? { permits: limit, limit } : undefined;
  const command = { key: 'k', share, leaseMs: 60_000, withinMs: 10_000 };
  await store.acquire({ ...command, member: 'first#1' });
  for (const member of ['granted#1', 'granted#2']) await store.acquire({ ...command, member, queue: { unseen: true } });
  await store.release({ key: 'k', share, member: 'first#1', minHoldMs: 0 });
  await expire();
  return store.acquire({ ...command, member: 'once#1' });
}
