import { describe, expect, test } from '@jest/globals';
import type { LockClient, LockOptions } from 'nestjs-redis-lock';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { rejection, timed } from '../../support/assertions/outcomes.js';
import { callsOf, openInboxes, queueOf, untilQueued } from '../../support/inspecting/queue.js';
import { describeWithRedis, testWithRedisServer } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';

describeWithRedis('Queue: waiters that leave', () => {
  const fixture = LockFixture.use();

  test.each(['one member for all', 'fair'] as const)(
    'keep a place in Redis until the last of a hundred callers has left (%s)',
    async (kind) => {
      const [holder, client] = [fixture.client(), fixture.client()];
      const first = await holder.acquire('order', { ttl: '1m' });
      const callers = Array.from({ length: 100 }, () => new AbortController());
      const failed = callers.map(async ({ signal }) =>
        rejection(client.acquire('order', { wait: '1m', fair: kind === 'fair', signal })),
      );
      await untilQueued(fixture, 'order', kind === 'fair' ? 100 : 1);
      for (const caller of callers.slice(1)) caller.abort();
      await untilQueued(fixture, 'order', 1);
      callers[0]?.abort();
      for (const each of failed) expect(await each).toMatchObject({ code: 'LOCK_ABORTED' });
      await untilQueued(fixture, 'order', 0);
      await first.release();
      await fixture.expectNothingLeft();
    },
  );

  testWithRedisServer('leave the queue once a broken connection is back', async () => {
    const [holder, other] = [fixture.client(), fixture.client()];
    const { proxy, client } = await fixture.clientBehindProxy();
    await openInboxes(fixture, client, other);
    const first = await holder.acquire('order', { ttl: '1m' });
    const stop = new AbortController();
    const mine = rejection(client.acquire('order', { wait: '1m', ttl: '10s', signal: stop.signal }));
    const [member] = await untilQueued(fixture, 'order', 1);
    const behind = other.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 2);
    proxy.refuse();
    proxy.cut();
    stop.abort();
    expect(await mine).toMatchObject({ code: 'LOCK_ABORTED' });
    expect(await queueOf(fixture, 'order')).toContain(member);
    await proxy.accept();
    await waitFor(async () => !(await queueOf(fixture, 'order')).includes(String(member)));
    await first.release();
    await (await behind).release();
    await fixture.expectNothingLeft();
  });

  test('leave nothing behind when a thousand callers of three clients give up at random while the lock keeps changing holders', async () => {
    const clients = [fixture.client(), fixture.client(), fixture.client()];
    let inside = 0;
    let overlaps = 0;
    const codes = new Set<string>();
    const runCaller = async (client: LockClient, n: number): Promise<void> => {
      const stop = new AbortController();
      const timer = setTimeout(() => stop.abort(), Math.random() * 400);
      const work = async (): Promise<void> => {
        if (++inside > 1) overlaps++;
        await new Promise((resolve) => setImmediate(resolve));
        inside--;
      };
      const fair = n % 5 === 0;
      const running = client.run(`order-${n % 3}`, work, {
        wait: '1m',
        fair,
        ttl: 20_000 + (n % 2),
        signal: stop.signal,
      });
      await running.catch((error: unknown) => codes.add((error as { code: string }).code));
      clearTimeout(timer);
    };
    for (let n = 0; n < 3; n++) {
      inside = 0;
      await Promise.all(
        clients.flatMap((client) => Array.from({ length: 110 }, async (_, each) => runCaller(client, 3 * each + n))),
      );
    }
    expect(overlaps).toBe(0);
    expect([...codes].filter((code) => code !== 'LOCK_ABORTED')).toEqual([]);
    await fixture.expectNothingLeft();
  });
});

describe('Queue: waiters that leave, on virtual time', () => {
  const fixture = VirtualFixture.use();

  test.each([
    ['their deadline passes', { wait: 300 }, 'LOCK_TIMEOUT'],
    ['their signal aborts', { wait: '1m' }, 'LOCK_ABORTED'],
    ['their process shuts down', { wait: '1m' }, 'LOCK_SHUTDOWN'],
  ] satisfies [string, LockOptions, string][])('leave the queue in Redis when %s', async (why, options, code) => {
    const [holder, client, other] = [fixture.client(), fixture.client(), fixture.client()];
    await openInboxes(fixture, client, other);
    const first = await holder.acquire('order', { ttl: '1m' });
    // Another client keeps the queue alive, so nothing in it expires by itself.
    const behind = other.acquire('order', { ttl: '1m', wait: '1m' });
    const [theirs] = await untilQueued(fixture, 'order', 1);
    const stop = new AbortController();
    const mine = rejection(client.acquire('order', { ...options, signal: stop.signal }));
    await untilQueued(fixture, 'order', 2);
    if (code === 'LOCK_ABORTED') stop.abort();
    if (code === 'LOCK_SHUTDOWN') await client.close();
    expect([why, await mine]).toEqual([why, expect.objectContaining({ code })]);
    expect(await untilQueued(fixture, 'order', 1)).toEqual([theirs]);
    await first.release();
    await (await behind).release();
    await fixture.expectNothingLeft();
  });

  test('pass on a grant at once if it arrives after they have left', async () => {
    const [holder, client, other] = [fixture.client(), fixture.client(), fixture.client()];
    await openInboxes(fixture, holder, client, other);
    const first = await holder.acquire('order', { ttl: '1m' });
    const stop = new AbortController();
    const mine = rejection(client.acquire('order', { wait: '1m', signal: stop.signal }));
    await untilQueued(fixture, 'order', 1);
    const behind = other.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 2);
    await fixture.redis.config('RESETSTAT');
    const deliver = fixture.holdReplies(client);
    await first.release();
    stop.abort();
    expect(await mine).toMatchObject({ code: 'LOCK_ABORTED' });
    deliver();
    const { result: lock, ms } = await timed(async () => behind);
    expect(ms).toBeLessThan(2);
    expect(await callsOf(fixture, 'publish')).toBe(2);
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });
});
