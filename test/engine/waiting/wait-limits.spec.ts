import { describe, expect, test } from '@jest/globals';
import { LockBusyError, LockTimeoutError } from 'nestjs-redis-lock';
import { rejection, timed } from '../../support/outcomes.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

describe('Acquiring: how long a caller waits, and the lease that it gets', () => {
  const fixture = VirtualFixture.use();

  test('case 3: wait 0 acquires a free key with one command', async () => {
    const client = fixture.client();
    const log = await fixture.commandLog();
    const lock = await client.acquire('order', { wait: 0 });
    expect(await log.scripts()).toEqual(['acquire']);
    await lock.release();
    await fixture.expectNothingLeft();
  });

  test('case 3: wait 0 gets busy after one command if another process holds the key', async () => {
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

  test('case 3: wait 0 gets busy without a command if its own process holds the key', async () => {
    const client = fixture.client();
    const lock = await client.acquire('order', { ttl: '1m' });
    const log = await fixture.commandLog();
    expect(await rejection(client.acquire('order', { wait: 0 }))).toBeInstanceOf(LockBusyError);
    expect(await log.scripts()).toEqual([]);
    await lock.release();
    await fixture.expectNothingLeft();
  });

  test('case 3: wait 100 on a held key ends after 100 ms, 200 times', async () => {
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

  test('case 5: a caller that waited longer than its lease still gets the whole lease, locally and in Redis', async () => {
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
