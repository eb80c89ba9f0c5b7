import { describe, expect, test } from '@jest/globals';
import { LockBusyError, LockTimeoutError, type LockOptions } from 'nestjs-redis-lock/core';
import { expectBetween } from '../../support/assertions/bounds.js';
import { rejection, timed } from '../../support/assertions/outcomes.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

describe('Acquiring: how long a caller waits, and the lease that it gets', () => {
  const fixture = VirtualFixture.use();

  test('wait 0 acquires a free key with one command', async () => {
    const client = fixture.client();
    const log = await fixture.commandLog();
    const lock = await client.acquire('order', { wait: 0 });
    expect(await log.scripts()).toEqual(['acquire']);
    await lock.release();
    await fixture.expectNothingLeft();
  });

  test('wait 0 gets busy after one command if another process holds the key', async () => {
    const [holder, client] = [fixture.client(), fixture.client()];
    const lock = await holder.acquire('order', { ttl: '1m' });
    const log = await fixture.commandLog();

    const error = await rejection(client.acquire('order', { wait: 0 }));
    expect(error).toBeInstanceOf(LockBusyError);
    expect(error).toMatchObject({ code: 'LOCK_BUSY', key: 'order' });
    expect(await log.scripts()).toEqual(['acquire']);

    expect(await client.tryAcquire('order')).toBeNull();
    expect(await client.tryRun('order', () => 'never')).toEqual({ ran: false, reason: 'busy' });
    expect(await log.scripts()).toEqual(['acquire', 'acquire', 'acquire']);
    await lock.release();
    await fixture.expectNothingLeft();
  });

  test('wait 0 gets busy without a command if its own process holds the key', async () => {
    const client = fixture.client();
    const lock = await client.acquire('order', { ttl: '1m' });
    const log = await fixture.commandLog();
    expect(await rejection(client.acquire('order', { wait: 0 }))).toBeInstanceOf(LockBusyError);
    expect(await log.scripts()).toEqual([]);
    await lock.release();
    await fixture.expectNothingLeft();
  });

  test('wait 100 on a held key ends after 100 ms, 200 times', async () => {
    const [holder, client] = [fixture.client(), fixture.client()];
    const keys = Array.from({ length: 20 }, (_, n) => `order-${n}`);
    const locks = await Promise.all(keys.map(async (key) => holder.acquire(key, { ttl: '5m' })));

    await Promise.all(
      keys.map(async (key) => {
        for (let call = 0; call < 10; call++) {
          const { result, ms } = await timed(async () => rejection(client.acquire(key, { wait: 100 })));
          expect(result).toBeInstanceOf(LockTimeoutError);
          expect(ms).toBeGreaterThanOrEqual(100);
          // Timers count whole milliseconds.
          expect(ms).toBeLessThanOrEqual(101);
        }
      }),
    );

    await Promise.all(locks.map(async (lock) => lock.release()));
    await fixture.expectNothingLeft();
  });

  test('a caller that waited longer than its lease still gets the whole lease, locally and in Redis', async () => {
    const [holder, client] = [fixture.client(), fixture.client()];
    const first = await holder.acquire('order', { ttl: '1m' });
    const acquiring = timed(async () => client.acquire('order', { ttl: 1_500, wait: '1m' }));
    await fixture.sleep(1_800);
    await first.release();
    const { result: lock, ms } = await acquiring;

    expect(ms).toBeGreaterThan(1_800);
    expect(ms).toBeLessThan(1_802);
    // The client allows for clock drift.
    expect(lock.remaining).toBeGreaterThan(1_480);
    expect(await fixture.lease('order')).toBeGreaterThanOrEqual(1_499);
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });
});

describe.each<[string | string[], LockOptions]>([
  ['order', {}],
  ['order', { fair: true }],
  ['order', { mode: 'write' }],
  ['order', { permits: 1, fair: true }],
  [['order', 'user'], { fair: true }],
])('A caller for %j with %j whose turn comes 10 ms before its deadline', (key, options) => {
  const fixture = VirtualFixture.use();

  /** Returns just after the deadline. Each round trip takes 40 ms. */
  async function grantLate(signal?: AbortSignal) {
    const [holder, client] = [fixture.client(), fixture.client()];
    const first = await holder.acquire('order', options);
    fixture.latency = 40;
    const call = timed(async () =>
      client.run(key, () => 'served', { ...options, wait: 2_000, signal }).catch((error: unknown) => error),
    );
    await fixture.sleep(1_950);
    void first.release();
    await fixture.sleep(55);
    return { client, call };
  }

  test('gets the lock', async () => {
    const { call } = await grantLate();
    expect((await call).result).toBe('served');
    await fixture.expectNothingLeft();
  });

  test('waits at most 250 ms past its deadline', async () => {
    const { client, call } = await grantLate();
    const deliver = fixture.holdReplies(client);
    const { result, ms } = await call;
    expect(result).toBeInstanceOf(LockTimeoutError);
    expectBetween(ms, 2_250, 2_253);
    deliver();
    await fixture.expectNothingLeft();
  });

  test('leaves at once when its signal aborts', async () => {
    const stop = new AbortController();
    const { call } = await grantLate(stop.signal);
    stop.abort();
    const { result, ms } = await call;
    expect(result).toMatchObject({ code: 'LOCK_ABORTED' });
    expect(ms).toBeCloseTo(2_005);
    await fixture.expectNothingLeft();
  });
});
