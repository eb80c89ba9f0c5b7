import { expect, test } from '@jest/globals';
import type { LockClient, LockHandle, LockOptions } from 'nestjs-redis-lock';
import { openInboxes, untilQueued } from '../../support/queue.js';
import { describeWithRedisServer } from '../../support/redis.js';
import { LockFixture } from '../../support/lock-fixture.js';
import { withFrozenClock } from '../../support/frozen-clock.js';

describeWithRedisServer('Queue: hand-over within a process', () => {
  const fixture = LockFixture.use();

  interface Passed {
    readonly old: LockHandle;
    readonly lock: LockHandle;
    readonly handedOver: boolean;
  }

  /** Lets a holder pass the key to the next caller of its process. */
  async function passOn(
    client: LockClient,
    from: LockOptions,
    to: LockOptions,
    work: () => Promise<unknown> = async () => undefined,
  ): Promise<Passed> {
    const old = await client.acquire('order', from);
    const acquiring = client.acquire('order', { wait: '1m', ...to });
    await work();
    expect(await old.release()).toMatch(/released|kept/);
    const lock = await acquiring;
    expect(lock.fencingToken).toBeGreaterThan(old.fencingToken);
    // A token that Redis issues comes after all numbers that are reserved with the previous token.
    return { old, lock, handedOver: lock.fencingToken === old.fencingToken + 1 };
  }

  /** The same, for a hand-over that needs no command. */
  async function handOver(client: LockClient, from: LockOptions, to: LockOptions = from): Promise<Passed> {
    const passed = await withFrozenClock(async () => passOn(client, from, to));
    expect(passed.handedOver).toBe(true);
    return passed;
  }

  test('hands a briefly held lock with an equal, renewed lease over without Redis, under the next token', async () => {
    const log = await fixture.commandLog();
    const { old, lock } = await handOver(fixture.client(), { ttl: '1m' });
    expect(await fixture.holds('order')).toEqual([expect.stringMatching(new RegExp(`/${old.fencingToken}$`))]);
    expect((await log.scripts()).at(-1)).toBe('acquire');
    expect(await lock.release()).toBe('released');
    expect((await log.scripts()).slice(-2)).toEqual(['acquire', 'release']);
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
    expect(Math.max(...rows.values())).toBeLessThanOrEqual(17);
    expect(rows.size).toBeGreaterThanOrEqual(6);
    expect(Math.max(...tokens)).toBeLessThanOrEqual(Number(await fixture.redis.get(`${fixture.prefix}:fence`)));
    await fixture.expectNothingLeft();
  });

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
    expect(await fixture.lease('order')).toBeLessThanOrEqual(30_000);

    const { signal } = lock;
    await fixture.replaceHolder('order');
    await expect(lock.extend()).rejects.toMatchObject({ code: 'LOCK_LOST', fencingToken: lock.fencingToken });
    expect([signal.aborted, old.signal.aborted]).toEqual([true, false]);
    await fixture.redis.del(fixture.redisKey('order'));
    await fixture.expectNothingLeft();
  });
});
