import { describe, expect, test } from '@jest/globals';
import { LockLostError, type LockHandle } from 'nestjs-redis-lock/core';
import { expectBetween } from '../../support/assertions/bounds.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { aborted, recordEvents, rejection, timed } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';

describe('Holding: a lock that is lost', () => {
  const fixture = VirtualFixture.use();

  test('the signal aborts at the next renewal after the key is deleted', async () => {
    const client = fixture.client();
    const lost = recordEvents(client, 'lost');
    const outcome = rejection(
      client.run(
        'order',
        async (lock) => {
          const log = await fixture.commandLog();
          await fixture.redis.del(fixture.redisKey('order'));
          const {
            result: { reason },
            ms,
          } = await timed(async () => aborted(lock));
          expectBetween(ms, 998, 1_002);
          expect(await log.scripts()).toEqual(['renew']);
          expect(reason).toBeInstanceOf(LockLostError);
          expect(reason).toMatchObject({ reason: 'taken', key: 'order', fencingToken: lock.fencingToken });
          expect(lock.held).toBe(false);
          return 'result';
        },
        { ttl: '3s' },
      ),
    );
    const error = await outcome;
    expect(error).toBeInstanceOf(LockLostError);
    expect(error).toMatchObject({ reason: 'taken', result: 'result' });
    expect(lost).toEqual([expect.objectContaining({ key: 'order', reason: 'taken' })]);
    await fixture.expectNothingLeft();
  });

  test('the signal aborts at the next renewal if the key has another owner, whose lock stays untouched', async () => {
    const client = fixture.client();
    const lock = await client.acquire('order', { ttl: '3s' });
    const log = await fixture.commandLog();
    const theirs = await fixture.replaceHolder('order');

    const { reason } = await aborted(lock);
    expect(await log.scripts()).toEqual(['renew']);
    expect(reason).toBeInstanceOf(LockLostError);
    expect(await lock.release()).toBe('lost');
    expect(await fixture.redis.hgetall(fixture.redisKey('order'))).toEqual(theirs);
    expect(await fixture.lease('order')).toBe(-1);
  });

  test('work that starves the timers beyond the lease sees the loss on its next line', async () => {
    const [client, rival] = [fixture.client(), fixture.client()];
    const error = await rejection(
      client.run(
        'order',
        async (lock) => {
          const { signal } = lock;
          expect(lock.held).toBe(true);
          lock.assertHeld();
          await fixture.block(client, 2_001);
          const seen = { held: lock.held, remaining: lock.remaining, aborted: signal.aborted };
          expect(seen).toEqual({ held: false, remaining: 0, aborted: true });
          expect(() => lock.assertHeld()).toThrow(LockLostError);
          return rival.tryAcquire('order');
        },
        { ttl: '2s' },
      ),
    );
    expect(error).toBeInstanceOf(LockLostError);
    // Another caller could have held the lock by then.
    expect(error).toMatchObject({ reason: 'expired', result: expect.objectContaining({ key: 'order', held: true }) });
  });

  test.each([
    { ttl: '10s', why: 'is longer than maxHold' },
    { ttl: '2s', why: 'is shorter and renewed' },
  ] as const)(
    'work that never returns, and whose lease $why, loses the lock at maxHold, with an aborted signal and an event',
    async ({ ttl }) => {
      const [client, next] = [fixture.client(), fixture.client()];
      const lost = recordEvents(client, 'lost');
      const handles: LockHandle[] = [];
      const never = new Promise<never>(() => {});
      void client.run('order', async (lock) => (handles.push(lock), never), { ttl, maxHold: '3s' });
      const [lock] = await waitFor(() => handles.length > 0 && handles);

      expect((await aborted(lock as LockHandle)).reason).toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold' });
      expect(lost).toEqual([expect.objectContaining({ key: 'order', reason: 'maxHold' })]);
      expectBetween(lost[0]?.heldMs, 2_999, 3_001);

      // The key is free at once, for other processes and for this one.
      const { result: theirs, ms } = await timed(async () => next.acquire('order', { wait: '1m' }));
      expect(ms).toBeLessThan(6);
      await theirs.release();
      await (await client.acquire('order', { wait: 0 })).release();
      await fixture.expectNothingLeft();
    },
  );

  test('work that ends after its lease is reported as lost everywhere, even if Redis does not reply to the release', async () => {
    const client = fixture.client({ commandTimeout: 300 });
    let restore!: () => void;
    const error = await rejection(
      client.run(
        'order',
        async () => {
          restore = fixture.cutOff(client);
          await fixture.block(client, 350);
          return 'result';
        },
        { ttl: 300, renew: false },
      ),
    );
    restore();
    expect(error).toMatchObject({ code: 'LOCK_LOST', reason: 'expired', result: 'result' });
    await fixture.expectNothingLeft();
  });

  test.each(['is down', 'hangs'])('the signal aborts while a Redis that %s still keeps the lease', async (why) => {
    const client = fixture.client({ commandTimeout: 300 });
    const lock = await client.acquire('order', { ttl: '1500ms' });
    const deadline = fixture.now + lock.remaining;
    const restore = why === 'hangs' ? fixture.cutOff(client) : fixture.stopServers();

    const { reason } = await aborted(lock);
    expect(reason).toBeInstanceOf(LockLostError);
    expect(reason).toMatchObject({ reason: 'expired' });
    expectBetween(fixture.now, deadline - 1, deadline + 1);
    expectBetween(await fixture.lease('order'), 14, 18);
    restore();
    await fixture.expectNothingLeft();
  });

  test('a client with holders and waiters closes within commandTimeout while Redis is down', async () => {
    const client = fixture.client({ commandTimeout: 200 });
    await client.acquire('order', { ttl: '1m' });
    const waiting = rejection(client.acquire('order', { wait: '1m' }));
    fixture.stopServers();
    const { ms } = await timed(async () => client.close());
    expect(await waiting).toMatchObject({ code: 'LOCK_SHUTDOWN' });
    expect(ms).toBeLessThanOrEqual(202);
  });
});

describeWithRedis('Holding: a lock that is lost on a real server', () => {
  const fixture = LockFixture.use();

  test('a release before the next renewal reports the loss if the key has another owner, whose lock stays untouched', async () => {
    const client = fixture.client();
    const lock = await client.acquire('order', { ttl: '1m' });
    const theirs = await fixture.replaceHolder('order');
    expect(await lock.release()).toBe('lost');
    expect(await fixture.redis.hgetall(fixture.redisKey('order'))).toEqual(theirs);
    expect(await fixture.lease('order')).toBe(-1);
  });

  test('work that blocks the event loop beyond maxHold sees the loss on its next line', async () => {
    const client = fixture.client();
    const error = await rejection(
      client.run(
        'order',
        (lock) => {
          block(150);
          expect([lock.held, lock.remaining]).toEqual([false, 0]);
          return 'result';
        },
        { ttl: '1m', maxHold: 100 },
      ),
    );
    expect(error).toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold', result: 'result' });
    await fixture.expectNothingLeft();
  });
});

/** Blocks the event loop, so that not even timers run. */
function block(ms: number): void {
  for (const started = performance.now(); performance.now() - started < ms;);
}
