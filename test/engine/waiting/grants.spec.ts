import { expect, test } from '@jest/globals';
import type { LockClient, LockHandle, LockOptions } from 'nestjs-redis-lock';
import { withFrozenClock } from '../../support/frozen-clock.js';
import { openInboxes, untilQueued } from '../../support/queue.js';
import { describeWithRedisServer } from '../../support/redis.js';
import type { CommandLog } from '../../support/command-log.js';
import { LockFixture } from '../../support/lock-fixture.js';

describeWithRedisServer('Queue: a lock that was granted', () => {
  const fixture = LockFixture.use();

  /** Acquires a lock through a delivered grant, rather than by polling. */
  async function granted(
    options: LockOptions,
  ): Promise<{ lock: LockHandle; log: CommandLog; client: LockClient; obtainedAt: number }> {
    const [holder, client] = [fixture.client(), fixture.client()];
    await openInboxes(fixture, client);
    const first = await holder.acquire('order', { ttl: '1m' });
    const acquiring = client
      .acquire('order', { wait: '1m', ...options })
      .then((lock) => ({ lock, obtainedAt: performance.now() }));
    await untilQueued(fixture, 'order', 1);
    const log = await fixture.commandLog();
    await first.release();
    return { ...(await acquiring), log, client };
  }

  test('is confirmed with the requested lease before the work starts', async () => {
    const { lock, log } = await granted({ ttl: '1m' });
    expect(lock.remaining).toBeGreaterThan(50_000);
    expect(await fixture.fields('order')).not.toContain('@until');
    expect(await fixture.lease('order')).toBeGreaterThan(50_000);
    expect(await lock.release()).toBe('released');
    expect((await log.scripts()).filter((name) => name !== 'acquire')).toEqual(['release', 'renew', 'release']);
    await fixture.expectNothingLeft();
  });

  test('is confirmed before the work starts with minHold, and stays locked for the whole minHold', async () => {
    const lock = await withFrozenClock(async () => {
      const { lock, log } = await granted({ ttl: '1s', minHold: '1m' });
      expect((await log.scripts()).filter((name) => name !== 'acquire')).toEqual(['release', 'renew']);
      return lock;
    });
    expect(await fixture.fields('order')).not.toContain('@until');
    expect(lock.remaining).toBeGreaterThan(50_000);
    expect(await lock.release()).toBe('kept');
    const rest = await fixture.lease('order');
    expect(rest).toBeGreaterThan(50_000);
    expect(rest).toBeLessThanOrEqual(60_000);
    expect(await fixture.fields('order')).toEqual(['@rest']);
    await fixture.redis.del(fixture.redisKey('order'));
    await fixture.expectNothingLeft();
  });

  test('keeps its lease when it is extended by less, and its token when it is re-entered', async () => {
    const { lock, client } = await granted({ ttl: '1m', renew: false });
    await lock.extend('4s');
    expect(await fixture.lease('order')).toBeGreaterThan(50_000);
    await lock.run(async () => client.run('order', ({ fencingToken }) => expect(fencingToken).toBe(lock.fencingToken)));
    await lock.release();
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
