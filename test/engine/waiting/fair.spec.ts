import { describe, expect, test } from '@jest/globals';
import type { LockClient, LockOptions } from 'nestjs-redis-lock';
import { GRANT_CONFIRM_MS, POLL_CAP_MS } from 'nestjs-redis-lock/store';
import { QUEUE_MS } from '../../../libs/redis-lock/src/store/redis/scripts/fragments/queue.js';
import { expectBetween } from '../../support/assertions/bounds.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { MemoryFixture, outcomeOf } from '../../support/fixtures/memory-fixture.js';
import { rejection, timed } from '../../support/assertions/outcomes.js';
import { callsOf, openInboxes, queueOf, untilQueued } from '../../support/inspecting/queue.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

describeWithRedis('Queue: fair: true', () => {
  const fixture = LockFixture.use();

  test('makes no local hand-over, so a caller of another client that arrived in between is not overtaken', async () => {
    const [a, b] = [fixture.client(), fixture.client()];
    await openInboxes(fixture, a, b);
    const first = await a.acquire('order', { fair: true });
    const served: string[] = [];
    const enqueue = async (client: LockClient, name: string, queued: number): Promise<{ done: Promise<unknown> }> => {
      const done = client.run('order', () => served.push(name), { fair: true, wait: '1m' });
      await untilQueued(fixture, 'order', queued);
      return { done };
    };
    const callers = [await enqueue(b, 'b', 1), await enqueue(a, 'a1', 2), await enqueue(a, 'a2', 3)];
    await first.release();
    await Promise.all(callers.map(async ({ done }) => done));
    expect(served).toEqual(['b', 'a1', 'a2']);
    await fixture.expectNothingLeft();
  });

  test('removes a caller in the middle that gives up, and the others keep their places', async () => {
    const [holder, client] = [fixture.client(), fixture.client()];
    const first = await holder.acquire('order', { ttl: '1m' });
    const stop = new AbortController();
    const served: string[] = [];
    const run = async (name: string, signal?: AbortSignal): Promise<unknown> =>
      client.run('order', () => served.push(name), { fair: true, wait: '1m', ...(signal ? { signal } : {}) });
    const one = run('one');
    await untilQueued(fixture, 'order', 1);
    const two = rejection(run('two', stop.signal));
    await untilQueued(fixture, 'order', 2);
    const three = run('three');
    const [, , last] = await untilQueued(fixture, 'order', 3);
    stop.abort();
    expect(await two).toMatchObject({ code: 'LOCK_ABORTED' });
    const queue = await untilQueued(fixture, 'order', 2);
    expect(queue[1]).toBe(last);
    await first.release();
    await Promise.all([one, three]);
    expect(served).toEqual(['one', 'three']);
    await fixture.expectNothingLeft();
  });
});

describe('Queue: fair: true, on virtual time', () => {
  const fixture = VirtualFixture.use();

  test('serves alternating callers of two clients in order of arrival, each through Redis', async () => {
    const [holder, a, b] = [fixture.client(), fixture.client(), fixture.client()];
    // A holder opens its inbox after a second, and that publishes a message too.
    await openInboxes(fixture, holder, a, b);
    const first = await holder.acquire('order', { ttl: '1m' });
    const served: number[] = [];
    const callers: Promise<void>[] = [];
    for (let n = 0; n < 20; n++) {
      const work = (): number => served.push(n);
      const client = n % 3 === 0 ? a : b;
      callers.push(client.run('order', work, { fair: true, wait: '1m' }).then(() => undefined));
      await untilQueued(fixture, 'order', n + 1);
    }
    await fixture.redis.config('RESETSTAT');
    await first.release();
    await Promise.all(callers);

    expect(served).toEqual(Array.from({ length: 20 }, (_, n) => n));
    expect(await callsOf(fixture, 'publish')).toBe(20);
    await fixture.expectNothingLeft();
  });

  test('keeps a caller in the queue however long it waits, so that a single attempt never overtakes it', async () => {
    const [holder, client] = [fixture.client(), fixture.client()];
    const first = await holder.acquire('order');
    const waiting = client.acquire('order', FAIR);
    await untilQueued(fixture, 'order', 1);
    // A queue expires this long after its last poll.
    await fixture.sleep(QUEUE_MS + 20);
    await first.release();
    const overtaker = await holder.tryRun('order', () => 'ran');
    await (await waiting).release();
    expect(overtaker).toEqual({ ran: false, reason: 'busy' });
  });

  test.each([{}, { permits: 1 }])(
    'gives a caller its place back after the queue has expired, although an unfair one waits beside it: %j',
    async (kind) => {
      const [holder, client] = [fixture.client(), fixture.client()];
      await openInboxes(fixture, client);
      const first = await holder.acquire('order', kind);
      const served: string[] = [];
      const fair = client.run('order', () => served.push('fair'), { ...kind, ...FAIR });
      await untilQueued(fixture, 'order', 1);
      await fixture.redis.del(`${fixture.redisKey('order')}:queue`);
      const unfair = client.run('order', () => served.push('unfair'), { ...kind, wait: '1m' });
      await fixture.sleep(POLL_CAP_MS + 50);
      await first.release();
      await Promise.all([fair, unfair]);
      expect(served).toEqual(['fair', 'unfair']);
    },
  );

  test('refuses the next caller once maxWaiters callers are queued', async () => {
    const [holder, client] = [fixture.client(), fixture.client()];
    const first = await holder.acquire('order', { ttl: '1m' });
    const options = { fair: true, wait: '1m', maxWaiters: 2 } as const;
    const waiting = [client.acquire('order', options), client.acquire('order', options)];
    await untilQueued(fixture, 'order', 2);
    const third = client.acquire('order', options).then(
      async (lock) => lock.release(),
      (error: unknown) => error,
    );
    // If a third caller had queued, it would show up during this time.
    await fixture.sleep(200);
    expect(await queueOf(fixture, 'order')).toHaveLength(2);
    await first.release();
    for (const each of waiting) await (await each).release();
    expect(await third).toMatchObject({ code: 'LOCK_BUSY' });
    await fixture.expectNothingLeft();
  });
});

const FAIR = { fair: true, wait: '1m' } as const;

// A grant that expires unconfirmed marks its process as dead, and all callers of that process lose their places.
// So a live process must confirm or return every grant, however its holder ends.
describe.each([
  ['lock', {}],
  ['semaphore', { permits: 2, take: 2 }],
])('A single attempt at a %s', (_, kind) => {
  const fixture = MemoryFixture.use();

  /** Two fair callers of one process wait, and the first is granted the key and never releases it. */
  async function nextHolder(first: LockOptions, lostCommands = 0) {
    const { client, link } = fixture.client();
    const other = fixture.client().client;
    const holder = await other.acquire('k', kind);
    outcomeOf(client.acquire('k', { ...kind, ...FAIR, ...first }));
    const second = outcomeOf(client.acquire('k', { ...kind, ...FAIR }));
    await fixture.pass(200);
    link.faults.lostCommands = lostCommands;
    await holder.release();
    for (let ms = 0; ms < 2 * GRANT_CONFIRM_MS + POLL_CAP_MS; ms += 20) {
      await fixture.pass(20);
      if (second.value) return 'the fair caller';
      if (await other.tryAcquire('k', kind)) return `the single attempt, after ${Math.round(ms / 1_000)} s`;
    }
    return 'nobody';
  }

  test.each<LockOptions>([
    { ttl: 50, renew: false },
    { ttl: 4_000, renew: false },
    { maxHold: 100 },
    { maxHold: 4_000 },
  ])('does not overtake a fair caller that waits behind a holder with %j', async (first) =>
    expect(await nextHolder(first)).toBe('the fair caller'),
  );

  test('overtakes the callers of a disconnected process once its grant expires', async () => {
    expect(await nextHolder({}, Infinity)).toBe('the single attempt, after 3 s');
  });
});

describeWithRedis('A single attempt at a permit in Redis', () => {
  const fixture = LockFixture.use();

  test('gets neither a free permit nor an expired one while a fair caller waits', async () => {
    const [client, other] = [fixture.client(), fixture.client()];
    await openInboxes(fixture, client);
    await fixture.client().acquire('pool', { permits: 2, ttl: '1m' });
    const waiting = client.acquire('pool', { permits: 2, take: 2, ...FAIR });
    await untilQueued(fixture, 'pool', 1);
    expect(await other.tryAcquire('pool', { permits: 2 })).toBeNull();
    expect(await fixture.redis.pexpire(fixture.redisKey('pool'), 0)).toBe(1);
    expect(await other.tryAcquire('pool', { permits: 2 })).toBeNull();
    expect((await waiting).held).toBe(true);
  });
});

describe('A frozen node with many fair waiters', () => {
  const fixture = VirtualFixture.use();

  test.each<LockOptions>([{}, { mode: 'write' }, { permits: 2, take: 2 }])(
    'delays other waiters by only one grant timeout: %j',
    async (kind) => {
      const options: LockOptions = { ...kind, fair: true, wait: '2m' };
      const [client, frozen] = [fixture.client(), fixture.client()];
      fixture.latency = 2;
      const first = await client.acquire('order', options);
      const waiting = Array.from({ length: 12 }, async () => frozen.run('order', () => undefined, options));
      await fixture.sleep(1_000);
      void fixture.block(frozen, 60_000);
      const next = client.run('order', () => undefined, options);
      await first.release();
      expectBetween((await timed(async () => next)).ms, GRANT_CONFIRM_MS, GRANT_CONFIRM_MS + 20);
      await Promise.all(waiting);
      await fixture.expectNothingLeft();
    },
  );
});
