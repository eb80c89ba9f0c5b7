import { describe, expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import { POLL_CAP_MS } from 'nestjs-redis-lock/store';
import { expectBetween } from '../../support/assertions/bounds.js';
import { connected } from '../../support/time/connected.js';
import { callsOf, inboxes, openInboxes, untilListening, untilQueued } from '../../support/inspecting/queue.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

describe('Queue: what a contended lock costs', () => {
  const fixture = VirtualFixture.use();

  /** How many connections Redis has accepted since the statistics were reset. */
  const newConnections = async (): Promise<number> =>
    Number(/total_connections_received:(\d+)/.exec(await fixture.redis.info('stats'))?.[1]);

  /** Counts scripts and messages. Open the holder's inbox first, because opening one publishes a message too. */
  async function costs(work: () => Promise<unknown>): Promise<{ scripts: number; messages: number }> {
    await fixture.redis.config('RESETSTAT');
    await work();
    const scripts = (await callsOf(fixture, 'evalsha')) + (await callsOf(fixture, 'eval'));
    return { scripts, messages: await callsOf(fixture, 'publish') };
  }

  test.each([2, 20])(
    '%d clients with one caller each cost three commands and one message per caller, however many wait',
    async (count) => {
      const holder = fixture.client();
      const clients = Array.from({ length: count }, () => fixture.client());
      await openInboxes(fixture, holder, ...clients);
      const first = await holder.acquire('order', { ttl: '1m' });
      const { scripts, messages } = await costs(async () => {
        const done = clients.map(async (client) => client.run('order', () => true, { wait: '1m' }));
        await untilQueued(fixture, 'order', clients.length);
        await first.release();
        await Promise.all(done);
      });
      // The first release, and an acquire, a confirmation and a release of each.
      expect(scripts).toBe(1 + 3 * count);
      expect(messages).toBe(count);
      await fixture.expectNothingLeft();
    },
  );

  test('four clients with 25 callers each and no hand-overs cost two commands and one message per caller', async () => {
    const holder = fixture.client();
    const clients = Array.from({ length: 4 }, () => fixture.client());
    await openInboxes(fixture, holder, ...clients);
    const first = await holder.acquire('order', { ttl: '1m' });
    const { scripts, messages } = await costs(async () => {
      // A release queues its client again. Each holder waits for that reply to the previous one, so no grant overtakes it.
      let previous: Promise<unknown> | undefined;
      const done = clients.flatMap((client) =>
        Array.from({ length: 25 }, async (_, n) => {
          const lock = await client.acquire('order', { wait: '1m', ttl: 60_000 + n });
          await previous;
          await (previous = lock.release());
        }),
      );
      await untilQueued(fixture, 'order', clients.length);
      await first.release();
      await Promise.all(done);
    });
    // The first release, one acquire per process, and for each caller a confirmation and a release, which also queues
    // the next caller.
    expect(scripts).toBe(1 + 4 + 200);
    expect(messages).toBe(100);
    await fixture.expectNothingLeft();
  });

  test('a burst of four clients with 25 callers each costs two commands and one message per 17 callers', async () => {
    const holder = fixture.client();
    const clients = Array.from({ length: 4 }, () => fixture.client());
    await openInboxes(fixture, holder, ...clients);
    const first = await holder.acquire('order', { ttl: '1m' });
    const { scripts, messages } = await costs(async () => {
      const done = clients.flatMap((client) =>
        Array.from({ length: 25 }, async () => client.run('order', () => true, { wait: '1m' })),
      );
      await untilQueued(fixture, 'order', 4);
      await Promise.all([first.release(), ...done]);
    });
    // Each client gets the lock twice from Redis.
    expect([scripts, messages]).toEqual([1 + 4 + 2 * 8, 8]);
    await fixture.expectNothingLeft();
  });

  test('an uncontended lock costs two commands, no message and no inbox', async () => {
    const client = fixture.client();
    await connected(client);
    const { scripts, messages } = await costs(async () => {
      for (let round = 0; round < 50; round++) await client.run(`order-${round % 5}`, () => true, { wait: '1m' });
      expect(await client.tryRun('order-0', () => 'free')).toEqual({ ran: true, value: 'free' });
    });
    expect([scripts, messages]).toEqual([102, 0]);
    expect([await inboxes(fixture), await newConnections()]).toEqual([[], 0]);
    await fixture.expectNothingLeft();
  });

  test('a caller with wait: 0 that finds the key held opens no inbox', async () => {
    const [holder, client] = [fixture.client(), fixture.client()];
    const lock = await holder.acquire('order', { ttl: '1m' });
    for (let attempt = 0; attempt < 20; attempt++) expect(await client.tryAcquire('order')).toBeNull();
    expect(await inboxes(fixture)).toEqual([]);
    await lock.release();
    await fixture.expectNothingLeft();
  });

  test("the first waiter opens the client's inbox, and a client never has more than one", async () => {
    const [holder, client] = [fixture.client(), fixture.client()];
    const keys = Array.from({ length: 50 }, (_, n) => `order-${n}`);
    await Promise.all([connected(holder), connected(client)]);
    const log = await fixture.commandLog();
    await fixture.redis.config('RESETSTAT');
    const locks = await Promise.all(keys.map(async (key) => holder.acquire(key, { ttl: '1m' })));
    const lockOnce = async (key: string): Promise<unknown> => (await client.acquire(key, { wait: '1m' })).release();
    const waiting = [lockOnce('order-0')];
    const [inbox] = await untilListening(fixture, 1);
    waiting.push(...keys.slice(1).map(lockOnce));
    for (const key of keys) await untilQueued(fixture, key, 1);
    await Promise.all(locks.map(async (lock) => lock.release()));
    await Promise.all(waiting);
    const again = await holder.acquire('order-0', { ttl: '1m' });
    const last = client.acquire('order-0', { wait: '1m' });
    await untilQueued(fixture, 'order-0', 1);
    await again.release();
    await (await last).release();
    expect([await inboxes(fixture), await log.subscriptions(), await newConnections()]).toEqual([[inbox], [inbox], 1]);
    expect(await Promise.all(['psubscribe', 'ssubscribe'].map(async (name) => callsOf(fixture, name)))).toEqual([0, 0]);
    await fixture.expectNothingLeft();
  });

  test('a queue is ordered by arrival numbers, and expires when its members stop polling', async () => {
    const [holder, client] = [fixture.client(), fixture.client()] as [LockClient, LockClient];
    const lock = await holder.acquire('order', { ttl: '1m' });
    const waiting = client.acquire('order', { wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    const queue = `${fixture.redisKey('order')}:queue`;
    const [, arrival] = await fixture.redis.zrange(queue, 0, 0, 'WITHSCORES');
    expect(Number(arrival)).toBeGreaterThan(lock.fencingToken);
    expectBetween(await fixture.redis.pttl(queue), 7_495, 7_500);
    // Each poll renews the queue's expiry.
    await fixture.sleep(10_000);
    expectBetween(await fixture.redis.pttl(queue), 7_500 - POLL_CAP_MS, 7_500);
    await lock.release();
    const mine = await waiting;
    expect(mine.fencingToken).toBeGreaterThan(Number(arrival));
    await mine.release();
    await fixture.expectNothingLeft();
  });
});
