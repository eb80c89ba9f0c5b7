import { describe, expect, test } from '@jest/globals';
import type { LockClient, LockHandle, LockOptions } from 'nestjs-redis-lock';
import { expectBetween } from '../../support/assertions/bounds.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { openInboxes, untilQueued } from '../../support/inspecting/queue.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

describe('Queue: hand-over within a process', () => {
  const fixture = VirtualFixture.use();

  /** Lets a holder pass the key to the next caller of its process. */
  async function handOver(client: LockClient, options: LockOptions): Promise<{ old: LockHandle; lock: LockHandle }> {
    const old = await client.acquire('order', options);
    const acquiring = client.acquire('order', { wait: '1m', ...options });
    expect(await old.release()).toBe('released');
    const lock = await acquiring;
    // A token that Redis issues comes after all numbers that are reserved with the previous token.
    expect(lock.fencingToken).toBe(old.fencingToken + 1);
    return { old, lock };
  }

  test('hands a briefly held lock with an equal, renewed lease over without Redis, under the next token', async () => {
    const log = await fixture.commandLog();
    const { old, lock } = await handOver(fixture.client(), { ttl: '1m' });
    expect(await fixture.holds('order')).toEqual([expect.stringMatching(new RegExp(`/${old.fencingToken}$`))]);
    expect(await log.scripts()).toEqual(['acquire']);
    expect(await lock.release()).toBe('released');
    expect(await log.scripts()).toEqual(['acquire', 'release']);
    await fixture.expectNothingLeft();
  });

  test('hands over at most 16 times in a row, to one holder at a time, with tokens that grow without a gap in the counter', async () => {
    const client = fixture.client();
    const first = await client.acquire('order', { ttl: '1m' });
    const held: { token: number; member: string }[] = [];
    let inside = 0;
    const done = Array.from({ length: 100 }, async () =>
      client.run(
        'order',
        async ({ fencingToken }) => {
          expect(++inside).toBe(1);
          const [member = ''] = await fixture.holds('order');
          held.push({ token: fencingToken, member });
          inside--;
        },
        { ttl: '1m', wait: '1m' },
      ),
    );
    await first.release();
    await Promise.all(done);
    const tokens = held.map(({ token }) => token);
    expect(tokens).toEqual([...tokens].sort((a, b) => a - b));
    expect(new Set([first.fencingToken, ...tokens]).size).toBe(101);
    const rows = new Map<string, number>();
    for (const { member } of held) rows.set(member, (rows.get(member) ?? 0) + 1);
    // The caller that got the lock from Redis, and 16 hand-overs.
    expect([...rows.values()]).toEqual([16, 17, 17, 17, 17, 16]);
    expect(Math.max(...tokens)).toBeLessThanOrEqual(Number(await fixture.redis.get(`${fixture.prefix}:fence`)));
    await fixture.expectNothingLeft();
  });

  test('closes the old handle, so that later calls on it do not affect the new holder', async () => {
    const client = fixture.client();
    const { old, lock } = await handOver(client, { ttl: '30s' });
    const log = await fixture.commandLog();
    await expect(old.extend('1h')).rejects.toMatchObject({ code: 'LOCK_ARGUMENT' });
    expect(await old.release()).toBe('released');
    expect([old.held, old.remaining]).toEqual([false, 0]);
    expect(await log.scripts()).toEqual([]);
    expect(lock.held).toBe(true);
    await lock.extend();
    expectBetween(await fixture.lease('order'), 29_999, 30_000);

    const { signal } = lock;
    await fixture.replaceHolder('order');
    await expect(lock.extend()).rejects.toMatchObject({ code: 'LOCK_LOST', fencingToken: lock.fencingToken });
    expect([signal.aborted, old.signal.aborted]).toEqual([true, false]);
    await fixture.redis.del(fixture.redisKey('order'));
    await fixture.expectNothingLeft();
  });
});

describeWithRedis('Queue: the callers of one process on a real server', () => {
  const fixture = LockFixture.use();

  test('serves the waiters of other processes after at most 16 hand-overs, and tokens grow across both', async () => {
    const [client, other] = [fixture.client(), fixture.client()];
    await openInboxes(fixture, client, other);
    const first = await client.acquire('order', { ttl: '1m' });
    const served: { who: string; token: number }[] = [];
    const run = async (each: LockClient, who: string): Promise<unknown> =>
      each.run('order', ({ fencingToken: token }) => served.push({ who, token }), { ttl: '1m', wait: '1m' });
    const theirs = run(other, 'other');
    await untilQueued(fixture, 'order', 1);
    const mine = Array.from({ length: 100 }, async () => run(client, 'mine'));
    await first.release();
    await Promise.all([theirs, ...mine]);
    expect(served.findIndex(({ who }) => who === 'other')).toBeLessThanOrEqual(16);
    const tokens = served.map(({ token }) => token);
    expect(tokens).toEqual([...tokens].sort((a, b) => a - b));
    await fixture.expectNothingLeft();
  });

  test.each([{ fair: false }, { fair: true }])(
    "emits released before the next caller's acquired in one client with %j",
    async ({ fair }) => {
      const client = fixture.client();
      const events: string[] = [];
      client.events.on('acquired', ({ fencingToken }) => events.push(`acquired ${fencingToken}`));
      client.events.on('released', ({ fencingToken }) => events.push(`released ${fencingToken}`));
      const tokens: number[] = [];
      // Each caller has a different ttl, so that no lock is handed over.
      const runWithTtl = async (ttl: number): Promise<unknown> =>
        client.run('order', (lock) => tokens.push(lock.fencingToken), { ttl, fair, wait: '1m' });
      await Promise.all([60_000, 60_001, 60_002, 60_003].map(runWithTtl));
      expect(events).toEqual(tokens.flatMap((token) => [`acquired ${token}`, `released ${token}`]));
      await fixture.expectNothingLeft();
    },
  );
});
