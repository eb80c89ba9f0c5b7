import { once } from 'node:events';
import { expect, test } from '@jest/globals';
import { LockLostError, LockShutdownError } from 'nestjs-redis-lock/core';
import { makeLost } from 'nestjs-redis-lock/testing';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { recordEvents, rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis, testWithRedisServer } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';

describeWithRedis('Several keys, on a loss or at the end of their lease,', () => {
  const fixture = LockFixture.use();

  testWithRedisServer('are still acquired if the connection breaks during the attempt', async () => {
    const { client, proxy } = await fixture.clientBehindProxy();
    proxy.dropAnswer();
    const lock = await client.acquire(['a', 'b'], { wait: '20s' });
    expect(lock.held).toBe(true);
    await lock.release();
    await fixture.expectNothingLeft();
  });

  test('are all lost if one is lost: the signal aborts, the call fails, and the others are released', async () => {
    const client = fixture.client();
    const lostKeys = recordEvents(client, 'lost');
    const error = await rejection(
      client.run(['a', 'b'], async (lock) => {
        const { signal } = lock;
        const aborted = once(signal, 'abort');
        await makeLost(client, 'b');
        await aborted;
        expect(signal.reason).toBeInstanceOf(LockLostError);
        expect(signal.reason).toBe(lock.lost);
        expect(lock.lost).toMatchObject({ key: 'b', reason: 'taken' });
        expect([lock.held, lock.remaining]).toEqual([false, 0]);
        expect(() => lock.assertHeld()).toThrow(LockLostError);
        expect(await rejection(lock.extend())).toBe(lock.lost);
        expect(await fixture.holds('a')).toHaveLength(1);
        return 'result';
      }),
    );
    expect(error).toBeInstanceOf(LockLostError);
    expect(error).toMatchObject({ key: 'b', reason: 'taken', result: 'result' });
    expect(lostKeys).toMatchObject([{ key: 'b' }]);
    await fixture.expectNothingLeft();
  });

  test('report an unnoticed loss of one key on release, and release the other', async () => {
    const client = fixture.client();
    const lock = await client.acquire(['a', 'b']);
    await fixture.replaceHolder('a');
    expect(await lock.release()).toBe('lost');
    expect(await lock.release()).toBe('lost');
    expect(lock.lost).toMatchObject({ key: 'a' });
    expect(await fixture.isFree('b')).toBe(true);
  });

  test('are released after maxHold, and their signal aborts', async () => {
    const client = fixture.client();
    const error = await rejection(
      client.run(['a', 'b'], async ({ signal }) => once(signal, 'abort'), { maxHold: '300ms' }),
    );
    expect(error).toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold' });
    await fixture.expectNothingLeft();
  });

  test('are denied to a waiter during a shutdown, but granted inside a held lock', async () => {
    const client = fixture.client({ shutdown: { drain: '30s' } });
    const held = await fixture.client().acquire('b');
    const inside = deferred();
    const leave = deferred();
    const working = client.run('x', async () => {
      inside.resolve();
      await leave.promise;
      return client.run(['y', 'z'], (lock) => lock.keys);
    });
    await inside.promise;
    const waiting = rejection(client.acquire(['a', 'b'], { wait: '30s' }));
    await waitFor(async () => fixture.redis.exists(`${fixture.redisKey('b')}:queue`));
    const closing = client.close();
    expect(await waiting).toBeInstanceOf(LockShutdownError);
    expect(await rejection(client.acquire(['c', 'd']))).toBeInstanceOf(LockShutdownError);
    leave.resolve();
    expect(await working).toEqual(['y', 'z']);
    await closing;
    await held.release();
    await fixture.expectNothingLeft();
  });
});
