import { expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { recordEvents } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { inboxes, openInboxes, queueOf, untilListening, untilQueued } from '../../../support/inspecting/queue.js';
import { takeTurns } from './turns.js';

describeWithRedisServer('When Redis kills clients, pauses, loses data or restarts,', () => {
  const fixture = LockFixture.use();

  const kill = async (type: 'normal' | 'pubsub'): Promise<unknown> =>
    fixture.redis.call('CLIENT', 'KILL', 'TYPE', type, 'SKIPME', 'yes');

  test.each(['normal', 'pubsub'] as const)(
    'after CLIENT KILL TYPE %s, the holder keeps its lock and the waiters keep their places',
    async (type) => {
      const [holder, a, b] = [fixture.client(), fixture.client(), fixture.client()];
      await openInboxes(fixture, a, b);
      const lost = recordEvents(holder, 'lost');
      const first = await holder.acquire('order', { ttl: '3s' });
      const order: string[] = [];
      const run = async (client: LockClient, name: string): Promise<unknown> =>
        client.run('order', () => order.push(name), { wait: '1m' });
      const one = run(a, 'a');
      await untilQueued(fixture, 'order', 1);
      const two = run(b, 'b');
      const queue = await untilQueued(fixture, 'order', 2);
      expect(await kill(type)).toBeGreaterThanOrEqual(2);
      await fixture.untilRenewed('order', 2);
      await untilListening(fixture, 2);
      await waitFor(async () => (await queueOf(fixture, 'order')).length === 2);
      expect(await queueOf(fixture, 'order')).toEqual(queue);
      expect(await first.release()).toBe('released');
      await Promise.all([one, two]);
      expect([order, lost]).toEqual([['a', 'b'], []]);
      await fixture.expectNothingLeft();
    },
  );

  test('CLIENT PAUSE for less than the lease keeps the lock held, and the next waiter is served', async () => {
    const [holder, next] = [fixture.client(), fixture.client()];
    const lost = recordEvents(holder, 'lost');
    const first = await holder.acquire('order', { ttl: '4s' });
    const acquiring = next.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    await fixture.redis.client('PAUSE', 2_000, 'ALL');
    await fixture.untilRenewed('order', 2);
    expect(first.held).toBe(true);
    expect(await first.release()).toBe('released');
    await (await acquiring).release();
    expect(lost).toEqual([]);
    await fixture.expectNothingLeft();
  });

  test('CLIENT PAUSE for longer than the lease reports the loss before the lease can have expired, and the next waiter is served', async () => {
    const [holder, next] = [fixture.client(), fixture.client()];
    const first = await holder.acquire('order', { ttl: '2s' });
    const acquiring = next.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    await fixture.redis.client('PAUSE', 3_500, 'ALL');
    await waitFor(() => first.signal.aborted);
    const lock = await acquiring;
    expect(lock.fencingToken).toBeGreaterThan(first.fencingToken);
    expect(await first.release()).toBe('lost');
    await lock.extend();
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test("repeated SCRIPT FLUSH doesn't affect callers that take turns", async () => {
    const clients = [fixture.client(), fixture.client()];
    let inside = 0;
    let overlaps = 0;
    let flushes = 0;
    const work = async (): Promise<void> => {
      if (++inside > 1) overlaps++;
      await fixture.redis.script('FLUSH');
      flushes++;
      inside--;
    };
    // Another ttl each time: through Redis, and not handed over.
    const callers = clients.flatMap((client) =>
      Array.from({ length: 50 }, async (_, n) => client.run('order', work, { ttl: 30_000 + n, wait: '1m' })),
    );
    await Promise.all(callers);
    expect([flushes, overlaps]).toEqual([100, 0]);
    await fixture.expectNothingLeft();
  });

  test("FLUSHALL is noticed at the holder's next renewal, the waiter gets the lock, and tokens keep growing", async () => {
    const [holder, next] = [fixture.client(), fixture.client()];
    const first = await holder.acquire('order', { ttl: '3s' });
    const acquiring = next.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    await fixture.redis.flushall();
    const lock = await acquiring;
    await waitFor(() => first.signal.aborted);
    expect(first.lost).toMatchObject({ reason: 'taken' });
    expect(lock.fencingToken).toBeGreaterThan(first.fencingToken);
    expect(await first.release()).toBe('lost');
    await lock.extend();
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('FLUSHALL still lets all waiters in three processes be served', async () => {
    const clients = [fixture.client(), fixture.client(), fixture.client()];
    const first = await clients[0]?.acquire('order', { ttl: '3s' });
    const callers = clients.flatMap((client) =>
      Array.from({ length: 20 }, async () => client.run('order', () => true, { wait: '1m' })),
    );
    await untilListening(fixture, 2);
    await untilQueued(fixture, 'order', 2);
    await fixture.redis.flushall();
    await waitFor(() => first?.signal.aborted);
    expect(await first?.release()).toBe('lost');
    expect((await Promise.all(callers)).length).toBe(60);
    await fixture.expectNothingLeft();
  });

  test('a restart that loses locks, queues and scripts notifies the holder, and all waiters are served', async () => {
    const [holder, ...others] = [fixture.client(), fixture.client(), fixture.client()];
    const first = await holder.acquire('order', { ttl: '5s' });
    const callers = others.flatMap((client) =>
      Array.from({ length: 10 }, async () => client.run('order', ({ fencingToken }) => fencingToken, { wait: '1m' })),
    );
    await untilListening(fixture, 2);
    await untilQueued(fixture, 'order', 2);
    await fixture.server.kill();
    await fixture.server.restart();
    await waitFor(() => first.signal.aborted);
    expect(await first.release()).toBe('lost');
    const tokens = await Promise.all(callers);
    expect(new Set([first.fencingToken, ...tokens]).size).toBe(21);
    expect(Math.min(...tokens)).toBeGreaterThan(first.fencingToken);
    await fixture.expectNothingLeft();
    // What they waited for is over; their inboxes stay, one a process.
    await holder.close();
    await waitFor(async () => (await inboxes(fixture)).length === 2);
  });

  test('repeated CLIENT KILL of all clients still serves every caller, one at a time', async () => {
    const clients = [fixture.client(), fixture.client()];
    const killAll = async (): Promise<unknown> => Promise.all([kill('normal'), kill('pubsub')]);
    const { failures, overlaps } = await takeTurns(clients, 100, killAll, 250);
    expect(failures).toEqual([]);
    expect(overlaps).toBe(0);
    await fixture.expectNothingLeft();
  });
});
