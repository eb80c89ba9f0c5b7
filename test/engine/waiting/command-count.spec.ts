import { expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import { connected } from '../../support/connected.js';
import { callsOf, inboxes, inboxOf, openInboxes, untilListening, untilQueued } from '../../support/queue.js';
import { describeWithRedisServer } from '../../support/redis.js';
import { waitFor } from '../../support/wait-for.js';
import { LockFixture } from '../../support/lock-fixture.js';
import { withFrozenClock } from '../../support/frozen-clock.js';

describeWithRedisServer('Queue: what a contended lock costs', () => {
  const fixture = LockFixture.use();

  /** How many connections Redis has accepted since the statistics were reset. */
  const newConnections = async (): Promise<number> =>
    Number(/total_connections_received:(\d+)/.exec(await fixture.redis.info('stats'))?.[1]);

  /**
   * Counts the commands that Redis has received since the statistics were reset, and the most polls that are possible.
   * Open the holder's inbox first: otherwise it opens after a second, and that publishes a message too.
   */
  async function costs(work: () => Promise<unknown>, pollers: number): Promise<{ scripts: number; messages: number }> {
    await fixture.redis.config('RESETSTAT');
    const started = performance.now();
    await work();
    const polls = pollers * Math.floor((performance.now() - started) / 1_500);
    const scripts = (await callsOf(fixture, 'evalsha')) + (await callsOf(fixture, 'eval'));
    return { scripts: scripts - polls, messages: await callsOf(fixture, 'publish') };
  }

  /**
   * Waits until the clients are queued, and have the replies that say so. A grant that overtakes such a reply costs one
   * more command, which confirms it. This costs one ping per client, which the tests subtract.
   */
  async function untilSeenQueued(clients: LockClient[]): Promise<void> {
    await untilQueued(fixture, 'order', clients.length);
    await Promise.all(clients.map(async (client) => client.health()));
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
        await untilSeenQueued(clients);
        await first.release();
        await Promise.all(done);
      }, count);
      // The first release, and an acquire, a confirmation and a release of each.
      expect(scripts - count).toBeLessThanOrEqual(1 + 3 * count);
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
      await untilSeenQueued(clients);
      await first.release();
      await Promise.all(done);
    }, 4);
    // The first release, one acquire per process, and for each caller a confirmation and a release, which also queues
    // the next caller.
    expect(scripts - 4).toBeLessThanOrEqual(1 + 4 + 200);
    expect(messages).toBeLessThanOrEqual(100);
    await fixture.expectNothingLeft();
  });

  test('a burst of four clients with 25 callers each costs at most one command per two hand-overs', async () => {
    const holder = fixture.client();
    const clients = Array.from({ length: 4 }, () => fixture.client());
    await openInboxes(fixture, holder, ...clients);
    const first = await holder.acquire('order', { ttl: '1m' });
    const { scripts, messages } = await costs(async () => {
      const done = clients.flatMap((client) =>
        Array.from({ length: 25 }, async () => client.run('order', () => true, { wait: '1m' })),
      );
      await untilQueued(fixture, 'order', 4);
      await withFrozenClock(async () => Promise.all([first.release(), ...done]));
    }, 4);
    expect(scripts).toBeLessThanOrEqual(50);
    expect(messages).toBeLessThanOrEqual(9);
    await fixture.expectNothingLeft();
  });

  test('an uncontended lock costs two commands, no message and no inbox', async () => {
    const client = fixture.client();
    await connected(client);
    const { scripts, messages } = await costs(async () => {
      for (let round = 0; round < 50; round++) await client.run(`order-${round % 5}`, () => true, { wait: '1m' });
      expect(await client.tryRun('order-0', () => 'free')).toEqual({ ran: true, value: 'free' });
    }, 0);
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
    const [hold = ''] = await fixture.holds('order-0');
    const last = client.acquire('order-0', { wait: '1m' });
    await untilQueued(fixture, 'order-0', 1);
    await again.release();
    await (await last).release();
    // On a busy machine, the holder may have held its locks long enough to open an inbox too, or be about to.
    // Count connections, not commands: a client repeats SUBSCRIBE to check its inbox when polls overtake its messages.
    const open = await waitFor(async () => {
      const found = await inboxes(fixture);
      return (await newConnections()) === found.length && found;
    });
    expect(open).toContain(inbox);
    expect(open.length).toBeLessThanOrEqual(2);
    expect((await log.subscriptions()).filter((channel) => channel !== inboxOf(fixture, hold))).toEqual([inbox]);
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
    const left = await fixture.redis.pttl(queue);
    expect(left).toBeGreaterThan(0);
    expect(left).toBeLessThanOrEqual(7_500);
    // Each poll renews the queue's expiry.
    await waitFor(async () => (await fixture.redis.pttl(queue)) < 7_000);
    await waitFor(async () => (await fixture.redis.pttl(queue)) > 7_000);
    await lock.release();
    const mine = await waiting;
    expect(mine.fencingToken).toBeGreaterThan(Number(arrival));
    await mine.release();
    await fixture.expectNothingLeft();
  });
});
