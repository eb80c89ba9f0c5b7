import { describe, expect, jest, test } from '@jest/globals';
import { LockLostError, type LockHandle, type LockOptions } from 'nestjs-redis-lock/core';
import { expectBetween } from '../../support/assertions/bounds.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { recordEvents, rejection, timed } from '../../support/assertions/outcomes.js';
import { describeWithRedis, testWithRedisServer } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';

describe('Releasing', () => {
  const fixture = VirtualFixture.use();
  /** A lease that ends in the middle of the work. */
  const short = { ttl: '400ms', renew: false } as const;
  const untilFree = async (): Promise<unknown> => waitFor(async () => fixture.isFree('order'));

  test('a release after the lease has expired returns lost quickly if the key is free', async () => {
    const client = fixture.client();
    const lost = recordEvents(client, 'lost');
    const released = recordEvents(client, 'released');
    const lock = await client.acquire('order', short);
    await untilFree();
    const { result: outcome, ms } = await timed(async () => lock.release());
    expect(outcome).toBe('lost');
    expect(ms).toBeLessThan(1);
    expect(lost).toEqual([expect.objectContaining({ key: 'order', reason: 'expired' })]);
    expect(released).toEqual([]);
    await fixture.expectNothingLeft();
  });

  test('a release after the lease has expired returns lost quickly, and leaves the new holder untouched', async () => {
    const [client, next] = [fixture.client(), fixture.client()];
    const lock = await client.acquire('order', short);
    const theirs = await next.acquire('order', { ttl: '1m', wait: '1m' });
    const before = await fixture.redis.hgetall(fixture.redisKey('order'));

    const { result: outcome, ms } = await timed(async () => lock.release());
    expect(outcome).toBe('lost');
    expect(ms).toBeLessThan(1);
    expect(await fixture.redis.hgetall(fixture.redisKey('order'))).toEqual(before);
    expectBetween(await fixture.lease('order'), 59_998, 60_000);
    expect(await theirs.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('work that returns after its lease rejects with a LockLostError that carries the value', async () => {
    const error = await rejection(
      fixture.client().run('order', async () => (await untilFree(), { paid: true }), short),
    );
    expect(error).toBeInstanceOf(LockLostError);
    expect(error).toMatchObject({ key: 'order', reason: 'expired', result: { paid: true } });
    await fixture.expectNothingLeft();
  });

  test("work that returns after its lease resolves with onLost: 'warn', and emits one event", async () => {
    const client = fixture.client();
    const lost = recordEvents(client, 'lost');
    const value = await client.run('order', async () => (await untilFree(), 'paid'), { ...short, onLost: 'warn' });
    expect(value).toBe('paid');
    expect(lost).toHaveLength(1);
    expect(fixture.warnings).toEqual([expect.stringContaining('"order"')]);
    await fixture.expectNothingLeft();
  });

  test('work that throws after its lease rejects with its own error', async () => {
    const own = new Error('Out of stock');
    const work = async (): Promise<never> => {
      await untilFree();
      throw own;
    };
    expect(await rejection(fixture.client().run('order', work, short))).toBe(own);
    expect(await rejection(fixture.client().tryRun('order', work, short))).toBe(own);
    await fixture.expectNothingLeft();
  });

  test('run resolves in time when Redis hangs at the release, and the lock is released later', async () => {
    const client = fixture.client({ commandTimeout: 300 });
    const released = recordEvents(client, 'released');
    let returnedAt = 0;
    let restore!: () => void;
    const value = await client.run(
      'order',
      () => {
        restore = fixture.cutOff(client);
        returnedAt = performance.now();
        return 'value';
      },
      { ttl: '1m' },
    );
    const ms = performance.now() - returnedAt;
    expect(value).toBe('value');
    expectBetween(ms, 300, 302);
    expect(released).toEqual([expect.objectContaining({ outcome: 'unknown' })]);

    restore();
    await fixture.expectNothingLeft();
  });

  test('a release returns unknown in time when Redis is unreachable, and completes once Redis is back', async () => {
    const client = fixture.client({ commandTimeout: 300 });
    const lock = await client.acquire('order', { ttl: '1m' });
    const restore = fixture.stopServers();
    const { result: outcome, ms } = await timed(async () => lock.release());
    expect(outcome).toBe('unknown');
    expectBetween(ms, 300, 302);
    expect(await fixture.holds('order')).toHaveLength(1);
    // Wait until no command of the first release attempt can still be in flight.
    await fixture.sleep(700);
    restore();
    await fixture.expectNothingLeft();
  });

  test("a handle's release returns unknown in time when Redis hangs, and does not throw", async () => {
    const client = fixture.client({ commandTimeout: 300 });
    const lock = await client.acquire('order', { ttl: '1m' });
    const restore = fixture.cutOff(client);
    const { result: outcome, ms } = await timed(async () => lock.release());
    expect(outcome).toBe('unknown');
    expectBetween(ms, 300, 302);
    restore();
    await fixture.expectNothingLeft();
  });

  test('a second release changes nothing, even if the key has a new owner', async () => {
    const client = fixture.client();
    const released = recordEvents(client, 'released');
    const lock = await client.acquire('order', { ttl: '1m' });
    const log = await fixture.commandLog();
    expect(await Promise.all([lock.release(), lock.release()])).toEqual(['released', 'released']);

    const next = await client.acquire('order', { ttl: '1m' });
    expect(await lock.release()).toBe('released');
    await lock[Symbol.asyncDispose]();
    expect(await fixture.holds('order')).toEqual([expect.stringMatching(new RegExp(`/${next.fencingToken}$`))]);
    expect(await log.scripts()).toEqual(['release', 'acquire']);
    expect(released).toHaveLength(1);
    expect(await next.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('a manual release inside run, or before the end of await using, releases only once', async () => {
    const client = fixture.client();
    const log = await fixture.commandLog();
    expect(await client.run('order', async (lock: LockHandle) => lock.release())).toBe('released');
    {
      await using lock = await client.acquire('order');
      await lock.release();
    }
    expect(await log.count('release')).toBe(2);
    await fixture.expectNothingLeft();
  });
});

describe.each([{ keys: 'order' }, { keys: ['another', 'order'] }])('An "await using" block on $keys', ({ keys }) => {
  const fixture = VirtualFixture.use();

  /** Takes the signal, loses the lock, and goes on with the work. */
  async function losing(work: (lock: LockHandle) => unknown, options?: LockOptions): Promise<unknown> {
    const client = fixture.client();
    await using lock = await client.acquire(keys, options);
    expect(lock.signal.aborted).toBe(false);
    await client.forceRelease('order');
    return await work(lock);
  }

  test('throws for a loss that it has not learned of, although it has a signal', async () => {
    expect(await rejection(losing(() => 'sold'))).toMatchObject({ code: 'LOCK_LOST', key: 'order', reason: 'forced' });
    await fixture.expectNothingLeft();
  });

  test('throws for a loss that only the release reveals', async () => {
    const block = async () => {
      await using lock = await fixture.client().acquire(keys);
      await fixture.replaceHolder('order');
      expect(lock.held).toBe(true);
    };
    expect(await rejection(block())).toBeInstanceOf(LockLostError);
  });

  test('wraps its own error for such a loss', async () => {
    const own = new Error('sold out');
    const error = await rejection(losing(async () => Promise.reject(own)));
    expect(error).toMatchObject({ name: 'SuppressedError', error: { code: 'LOCK_LOST' }, suppressed: own });
  });

  test.each<[string, (lock: LockHandle) => unknown, unknown]>([
    ['held', (lock) => lock.held, false],
    ['lost', (lock) => lock.lost?.reason, 'forced'],
    ['signal.aborted', (lock) => lock.signal.aborted, true],
    ['signal.reason', (lock) => lock.signal.reason instanceof LockLostError, true],
    ['release()', async (lock) => lock.release(), 'lost'],
  ])('ends normally after a loss that it has read from %s', async (_, read, answer) => {
    expect(await losing(read)).toBe(answer);
  });

  test.each<[string, (lock: LockHandle) => unknown]>([
    ['assertHeld()', (lock) => lock.assertHeld()],
    ['signal.throwIfAborted()', (lock) => lock.signal.throwIfAborted()],
  ])('passes on the error of %s unwrapped', async (_, check) => {
    expect(await rejection(losing(check))).toBeInstanceOf(LockLostError);
  });

  test('ends normally after a loss that a listener of its signal has heard', async () => {
    const client = fixture.client();
    const heard: string[] = [];
    {
      await using lock = await client.acquire(keys);
      lock.signal.addEventListener('abort', ({ type }) => heard.push(type));
      await client.forceRelease('order');
    }
    expect(heard).toEqual(['abort']);
  });

  test('logs nothing if it is inside lock.run', async () => {
    const lock = await fixture.client().acquire(keys);
    await lock.run(async () => {
      await using declared = lock;
      await fixture.sleep(1);
      declared.assertHeld();
    });
    expect([lock.held, fixture.warnings]).toEqual([false, []]);
  });

  test("ends normally after a loss with onLost: 'warn'", async () => {
    expect(await losing(() => 'sold', { onLost: 'warn' })).toBe('sold');
  });

  test.each([
    ['ends normally while its lease is valid', 0, 'sold'],
    ['throws once its lease has ended', 11_000, 'LOCK_LOST'],
  ])('in an outage %s', async (_, workMs, outcome) => {
    const client = fixture.client({ commandTimeout: 300 });
    let restore!: () => void;
    const block = async () => {
      await using lock = await client.acquire(keys, { ttl: '10s' });
      lock.assertHeld();
      restore = fixture.stopServers();
      await fixture.sleep(workMs);
      return 'sold';
    };
    expect(await block().catch((error: LockLostError) => error.code)).toBe(outcome);
    restore();
  });

  test('makes the timeout of a nested call name lock.run, but not that of another client', async () => {
    const [client, other] = [fixture.client(), fixture.client()];
    await using lock = await client.acquire(keys);
    const nested = async (by = client) => by.run(keys, () => 'entered', { wait: 100 });
    expect(await rejection(nested())).toMatchObject({ message: expect.stringMatching(/inside lock\.run\(…\)\.$/) });
    expect(await rejection(nested(other))).toMatchObject({ message: expect.stringContaining('Raise "wait"') });
    expect(await lock.run(nested)).toBe('entered');
    expect(fixture.warnings.join()).not.toContain('NOT_AWAITED');
  });

  test('releases at once while the work of lock.run is running, and logs that once', async () => {
    const client = fixture.client();
    const block = async () => {
      await using lock = await client.acquire(keys);
      // oxlint-disable-next-line typescript/return-await -- the mistake under test
      return lock.run(async () => fixture.sleep(100).then(async () => client.isLocked('order')));
    };
    expect([await block(), await block()]).toEqual([false, false]);
    expect(fixture.warnings).toEqual([expect.stringMatching(/NESTED_CALL_NOT_AWAITED.*the work of lock\.run\(\)/)]);
  });

  test('calls a disposal that a test spies on', async () => {
    const lock = await fixture.client().acquire(keys);
    const spy = jest.spyOn(lock, Symbol.asyncDispose);
    {
      await using declared = lock;
      declared.assertHeld();
    }
    expect([spy.mock.calls.length, lock.held]).toEqual([1, false]);
  });
});

describeWithRedis('Releasing on a real server', () => {
  const fixture = LockFixture.use();

  test('a release returns lost if the lock vanished early, and leaves the new holder untouched', async () => {
    const [client, next] = [fixture.client(), fixture.client()];
    const lost = recordEvents(client, 'lost');
    const lock = await client.acquire('order', { ttl: '1m' });
    await fixture.redis.del(fixture.redisKey('order'));
    const theirs = await next.acquire('order', { ttl: '1m' });

    expect(await lock.release()).toBe('lost');
    expect(lost).toEqual([expect.objectContaining({ reason: 'taken' })]);
    expect(await fixture.holds('order')).toEqual([expect.stringMatching(new RegExp(`/${theirs.fencingToken}$`))]);
    expect(await theirs.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  testWithRedisServer.each([
    ['an Error', new Error('Out of stock')],
    ['a text', 'Out of stock'],
    ['undefined', undefined],
  ])('work that throws %s rejects with that value when the release cannot reach Redis', async (_, own) => {
    const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: 300 });
    const released = recordEvents(client, 'released');
    const outcome = await rejection(
      client.run('order', () => {
        proxy.close();
        throw own as Error;
      }),
    );
    expect(outcome).toBe(own);
    expect(released).toEqual([expect.objectContaining({ outcome: 'unknown' })]);
  });

  test('work that throws rejects with its own error when Redis refuses the release', async () => {
    const client = fixture.client();
    const own = new Error('Out of stock');
    const outcome = await rejection(
      client.run('order', async () => {
        await fixture.redis.set(fixture.redisKey('order'), 'something else than a lock');
        throw own;
      }),
    );
    expect(outcome).toBe(own);
  });

  test('releasing a nested handle twice leaves the outer lock held', async () => {
    const client = fixture.client();
    await client.run('order', async (outer) => {
      const inner = await client.acquire('order');
      await inner.release();
      await inner.release();
      expect(outer.held).toBe(true);
      expect(await fixture.holds('order')).toHaveLength(1);
    });
    await fixture.expectNothingLeft();
  });
});
