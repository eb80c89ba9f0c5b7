import { hostname } from 'node:os';
import { expect, test } from '@jest/globals';
import { createLockClient } from 'nestjs-redis-lock/core';
import { WithoutAdmin } from '../../store/contract/partial-stores.js';
import { StoreFixture } from '../../store/redis/store-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { openInboxes, untilListening, untilQueued } from '../../support/inspecting/queue.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';

describeWithRedis('inspect', () => {
  const fixture = StoreFixture.use();
  const free = {
    kind: undefined,
    holders: [],
    waiters: [],
    waiting: 0,
    permits: undefined,
    restMs: undefined,
    handedOff: false,
  };

  test('shows the holder and the waiters of a lock, with machine, process and start time', async () => {
    const [holder, next, onlooker] = [fixture.client(), fixture.client(), fixture.client()];
    await openInboxes(fixture, next);
    const before = Date.now();
    const lock = await holder.acquire('order:7', { ttl: '1m' });
    const waiting = next.acquire('order:7', { wait: '1m' });
    const [member] = await untilQueued(fixture, 'order:7', 1);
    const details = await onlooker.inspect('order:7');

    const [held] = await fixture.holds('order:7');
    const here = {
      host: hostname().replace(/[^\w.-]/g, '_'),
      pid: process.pid,
      since: expect.any(Number),
      mode: 'lock',
    };
    expect(details).toEqual({
      ...free,
      key: 'order:7',
      kind: 'lock',
      holders: [
        {
          ...here,
          member: held?.split('/')[0],
          token: lock.fencingToken,
          remainingMs: expect.any(Number),
          permits: 1,
          confirmed: true,
        },
      ],
      waiters: [{ ...here, member, listening: true }],
      waiting: 1,
    });
    const { since, remainingMs } = details.holders[0] ?? { since: 0, remainingMs: 0 };
    const queuedSince = details.waiters[0]?.since ?? 0;
    expect(remainingMs).toBeGreaterThan(30_000);
    expect(since).toBeGreaterThanOrEqual(before - 1);
    expect(queuedSince).toBeGreaterThanOrEqual(since);
    expect(queuedSince).toBeLessThanOrEqual(Date.now() + 1);

    await lock.release();
    await (await waiting).release();
    expect(await onlooker.inspect('order:7')).toEqual({ key: 'order:7', ...free });
    await fixture.expectNothingLeft();
  });

  test('shows the holders of a semaphore with their permits, and its limit', async () => {
    const [client, onlooker] = [fixture.client(), fixture.client()];
    const uploads = client.semaphore('uploads', { permits: 5 });
    const locks = [await uploads.acquire(), await uploads.acquire({ take: 3 })];
    const waiting = uploads.acquire({ take: 2, wait: '1m' });
    await untilQueued(fixture, 'uploads', 1);
    const details = await onlooker.inspect('uploads');
    expect(details).toMatchObject({ kind: 'semaphore', permits: 5, waiting: 1, waiters: [{ permits: 2 }] });
    expect(details.holders.map(({ mode, permits }) => [mode, permits])).toEqual([
      ['semaphore', 1],
      ['semaphore', 3],
    ]);
    await Promise.all(locks.map(async (lock) => lock.release()));
    await (await waiting).release();
    await fixture.expectNothingLeft();
  });

  test('recognizes a read/write lock, even while only readers hold it', async () => {
    const [client, onlooker] = [fixture.client(), fixture.client()];
    const catalogue = client.readWrite('catalogue');
    const reader = await catalogue.read.acquire();
    const details = await onlooker.inspect('catalogue');
    expect(details).toMatchObject({ kind: 'readWrite', permits: undefined, holders: [{ mode: 'read', permits: 1 }] });
    const writing = catalogue.write.acquire({ wait: '1m' });
    await untilQueued(fixture, 'catalogue', 1);
    expect((await onlooker.inspect('catalogue')).waiters).toMatchObject([{ mode: 'write' }]);
    await reader.release();
    const writer = await writing;
    expect(await onlooker.inspect('catalogue')).toMatchObject({ kind: 'readWrite', holders: [{ mode: 'write' }] });
    await writer.downgrade();
    expect(await onlooker.inspect('catalogue')).toMatchObject({ kind: 'readWrite', holders: [{ mode: 'read' }] });
    await writer.release();
    await fixture.expectNothingLeft();
  });

  test('counts the permits in their cooldown, also beside holders', async () => {
    const client = fixture.client();
    const uploads = client.semaphore('uploads', { permits: 5 });
    await uploads.run(() => undefined, { take: 2, minHold: '1m' });
    expect(await client.inspect('uploads')).toMatchObject({ restingPermits: 2, restMs: expect.any(Number) });
    await uploads.acquire();
    expect(await client.inspect('uploads')).toMatchObject({ restingPermits: 2, restMs: undefined, holders: [{}] });
  });

  test.each([
    ['a reader', { mode: 'read' }, 'semaphore', true],
    ['one permit', { permits: 3 }, 'semaphore', true],
    ['two permits', { permits: 3, take: 2 }, 'semaphore', undefined],
    ['a writer', { mode: 'write' }, 'readWrite', undefined],
  ] as const)('says whether %s tells the kind once Redis has lost the members', async (_, options, kind, isUnknown) => {
    const client = fixture.client();
    await client.acquire('k', options);
    await fixture.redis.del(`${fixture.redisKey('k')}:members`);
    const lock = await client.inspect('k');
    expect([lock.kind, lock.isKindUnknown, lock.permits]).toEqual([kind, isUnknown, undefined]);
  });

  test('shows a key in its cooldown, and a key that was handed off, as locked without holders', async () => {
    const client = fixture.client();
    await (await client.acquire('cooling', { minHold: '1m' })).release();
    const { restMs = 0, ...cooling } = await client.inspect('cooling');
    expect(cooling).toMatchObject({ kind: 'lock', holders: [], handedOff: false });
    expect(restMs).toBeGreaterThan(30_000);
    expect(restMs).toBeLessThanOrEqual(60_000);

    const lock = await client.acquire('handed');
    const text = lock.serialize({ keep: '1m' });
    await lock.release();
    expect(await client.inspect('handed')).toMatchObject({
      kind: 'lock',
      holders: [],
      handedOff: true,
      restMs: undefined,
    });
    const joined = [await client.join(text), await fixture.client().join(text)];
    const { holders, handedOff } = await client.inspect('handed');
    expect([holders.map(({ token }) => token), handedOff]).toEqual([[lock.fencingToken, lock.fencingToken], false]);
    for (const each of joined) await each.release();
  });

  test('marks an unconfirmed grant, and shows the time until it expires', async () => {
    const token = await fixture.acquire('first#1');
    const inbox = fixture.store.grants('silent', { granted: () => {}, opened: () => {}, refused: () => {} });
    inbox.open();
    await untilListening(fixture, 1);
    await fixture.store.acquire({ key: 'k', member: 'silent#1', leaseMs: 60_000, withinMs: 10_000, queue: {} });
    await fixture.release(token, { member: 'first#1' });
    const onlooker = fixture.client();
    const [grant] = (await onlooker.inspect('k')).holders;
    // A member that isn't one of ours doesn't say where it runs.
    expect(grant).toMatchObject({ member: 'silent#1', confirmed: false, host: undefined, pid: undefined });
    expect(grant?.remainingMs).toBeLessThanOrEqual(3_000);
    await waitFor(async () => (await onlooker.inspect('k')).holders.length === 0);
  });

  test('shows the first 100 of 1,000 waiters in order, and their total', async () => {
    const client = fixture.client();
    const lock = await client.acquire('hot', { ttl: '1m' });
    const members = Array.from({ length: 1_000 }, (_, n) => `web-${n}-4711-${'a'.repeat(32)}#1`);
    const queue = `${fixture.redisKey('hot')}:queue`;
    await fixture.redis.zadd(queue, ...members.flatMap((member, n) => [1_700_000_000_000_000 + n, member]));
    await fixture.redis.pexpire(queue, 7_000);
    const { waiters, waiting } = await client.inspect('hot');
    expect(waiting).toBe(1_000);
    expect(waiters.map(({ member }) => member)).toEqual(members.slice(0, 100));
    expect(waiters[7]).toMatchObject({ host: 'web-7', pid: 4711, since: 1_700_000_000_000, listening: false });
    await lock.release();
  });

  test.each([
    ['a string', async (name: string) => fixture.redis.set(name, 'x')],
    ['a hash with other fields', async (name: string) => fixture.redis.hset(name, 'page/12', 'x')],
    ['a list', async (name: string) => fixture.redis.rpush(name, 'x')],
    ['a sorted set with other members', async (name: string) => fixture.redis.zadd(name, 1, 'x')],
  ])("reports %s that is stored under the lock's key, and leaves it alone", async (_, store) => {
    const name = fixture.redisKey('order');
    await store(name);
    const before = await fixture.redis.dump(name);
    const client = fixture.client();
    const error = {
      code: 'LOCK_UNAVAILABLE',
      retryable: false,
      details: expect.stringContaining(`stored as "${name}"`),
    };
    expect(await rejection(client.inspect('order'))).toMatchObject(error);
    expect(await rejection(client.forceRelease('order'))).toMatchObject(error);
    expect(await client.list()).toEqual({ locks: [], cursor: undefined });
    expect(await fixture.redis.dump(name)).toEqual(before);
  });

  test('names the missing capability if the store has no "admin"', async () => {
    const client = createLockClient({ store: new WithoutAdmin() });
    for (const call of [client.inspect('order'), client.list(), client.forceRelease('order')]) {
      expect(await rejection(call)).toMatchObject({
        code: 'LOCK_ARGUMENT',
        message: expect.stringContaining('"admin"'),
      });
    }
    await client.close();
  });

  test('shows no holders while locks are turned off', async () => {
    const client = createLockClient({ enabled: false });
    const lock = await client.acquire('order');
    expect(await client.inspect('order')).toEqual({ key: 'order', ...free });
    expect(await client.list()).toEqual({ locks: [], cursor: undefined });
    expect(await client.forceRelease('order')).toEqual({ released: [], removed: [] });
    expect(lock.held).toBe(true);
    await lock.release();
    await client.close();
  });
});
