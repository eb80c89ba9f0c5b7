import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import {
  createLockClient,
  LockArgumentError,
  LockLostError,
  LockTimeoutError,
  MemoryLockStore,
  type LockClient,
} from 'nestjs-redis-lock';
import { makeBusy, makeLost } from 'nestjs-redis-lock/testing';
import { waitFor } from '../support/time/wait-for.js';

// Uses everything that Jest fakes by default: Date, performance, timers, setImmediate, nextTick, queueMicrotask.
describe("A client on the memory store, under Jest's fake timers", () => {
  let store: MemoryLockStore;
  let locks: LockClient;
  let warnings: string[];

  beforeEach(() => {
    jest.useFakeTimers();
    warnings = [];
    store = new MemoryLockStore();
    locks = client();
  });

  afterEach(async () => {
    await locks.close();
    await store.close();
    jest.useRealTimers();
  });

  function client(): LockClient {
    return createLockClient({
      store,
      shutdown: { drain: '1s' },
      logger: { warn: (message) => warnings.push(message) },
    });
  }

  /** Records the value or error of a promise as soon as it settles. */
  function outcomeOf(promise: Promise<unknown>): { settled: unknown } {
    const outcome = { settled: undefined as unknown };
    promise.then(
      (value) => (outcome.settled = value),
      (error: unknown) => (outcome.settled = error),
    );
    return outcome;
  }

  test('closes without advancing the clock if drain is 0, and lets work finish that needs no timer', async () => {
    const hasty = createLockClient({ store: 'memory', shutdown: { drain: 0 }, logger: { warn: () => {} } });
    const [left, busy, ending] = [
      await hasty.acquire('left'),
      await makeBusy(hasty, 'busy'),
      await hasty.acquire('ending'),
    ];
    const closed = hasty.close();
    for (let step = 0; step < 100; step++) await Promise.resolve();
    expect(await ending.release()).toBe('released');
    await closed;
    expect([left.held, busy.held]).toEqual([false, false]);
  });

  test('closes without advancing the clock if the release of makeBusy gets no reply', async () => {
    const cutOff = createLockClient({ store: 'memory', commandTimeout: '100ms' });
    await makeBusy(cutOff, 'busy');
    const release = jest.spyOn(MemoryLockStore.prototype, 'release').mockReturnValue(new Promise(() => {}));
    await cutOff.close();
    expect(release).toHaveBeenCalledTimes(1);
    release.mockRestore();
  });

  test('acquires and releases without advancing the clock', async () => {
    const lock = await locks.acquire('order');
    expect(await locks.tryAcquire('order')).toBeNull();
    expect(await lock.release()).toBe('released');
    expect(await locks.run('order', () => 'done')).toBe('done');
    expect(await locks.isLocked('order')).toBe(false);
  });

  test('aborts the signal and frees the lock when the clock passes the end of a fixed lease', async () => {
    const lock = await locks.acquire('order', { ttl: '10s', renew: false });
    const { signal } = lock;
    await jest.advanceTimersByTimeAsync(9_000);
    expect([signal.aborted, lock.held]).toEqual([false, true]);
    await jest.advanceTimersByTimeAsync(1_001);
    expect(signal.reason).toBeInstanceOf(LockLostError);
    expect(lock.lost).toMatchObject({ reason: 'expired' });
    expect(await lock.release()).toBe('lost');
    expect(await locks.isLocked('order')).toBe(false);
  });

  test('notices the end of a lease with the synchronous advanceTimersByTime too', async () => {
    const { signal } = await locks.acquire('order', { ttl: '10s', renew: false });
    jest.advanceTimersByTime(10_001);
    expect(signal.aborted).toBe(true);
  });

  test('renews a lease, however far the clock is advanced', async () => {
    const lock = await locks.acquire('order', { ttl: '10s' });
    await jest.advanceTimersByTimeAsync(3_600_000);
    expect(lock.held).toBe(true);
    expect(lock.remaining).toBeGreaterThan(6_000);
    expect(await locks.isLocked('order')).toBe(true);
    expect(await lock.release()).toBe('released');
  });

  test('ends a lock at maxHold', async () => {
    const lock = await locks.acquire('order', { maxHold: '1m' });
    await jest.advanceTimersByTimeAsync(60_001);
    expect(lock.lost).toMatchObject({ reason: 'maxHold' });
  });

  test.each([
    ['this process', 5_000],
    ['another one', 5_000],
    ['another one', 300],
  ])('times out a waiter exactly at its wait limit when %s holds the lock: %i ms', async (who, wait) => {
    const holder = who === 'this process' ? locks : client();
    const lock = await holder.acquire('order');
    const waiting = outcomeOf(locks.acquire('order', { wait }));
    await jest.advanceTimersByTimeAsync(wait - 1);
    expect(waiting.settled).toBeUndefined();
    await jest.advanceTimersByTimeAsync(1);
    expect(waiting.settled).toBeInstanceOf(LockTimeoutError);
    await lock.release();
  });

  test('hands a lock over to a local waiter without advancing the clock', async () => {
    const lock = await locks.acquire('order');
    const waiting = locks.run('order', () => 'mine');
    await lock.release();
    expect(await waiting).toBe('mine');
  });

  test('notifies a waiter when another client releases the lock', async () => {
    const busy = await makeBusy(locks, 'order');
    const waiting = outcomeOf(locks.run('order', () => 'mine', { wait: '1m' }));
    await jest.advanceTimersByTimeAsync(100);
    await busy.release();
    expect(waiting.settled).toBeUndefined();
    await jest.advanceTimersByTimeAsync(1);
    expect(waiting.settled).toBe('mine');
  });

  test('gives a waiter a lock whose lease has ended', async () => {
    await client().acquire('order', { ttl: '10s', renew: false });
    const waiting = outcomeOf(locks.run('order', () => 'mine', { wait: '1m' }));
    await jest.advanceTimersByTimeAsync(10_100);
    expect(waiting.settled).toBe('mine');
  });

  test('keeps a key from makeBusy busy until it is released, without warnings', async () => {
    const busy = await makeBusy(locks, 'order');
    await jest.advanceTimersByTimeAsync(300_000);
    expect(await locks.tryAcquire('order')).toBeNull();
    await busy.release();
    expect(warnings).toEqual([]);
  });

  test('supports makeLost without advancing the clock', async () => {
    const lock = await locks.acquire('order');
    const { signal } = lock;
    await makeLost(locks, 'order');
    expect(signal.reason).toMatchObject({ reason: 'taken' });
  });

  test('rejects makeLost if the lease has ended before a timer noticed', async () => {
    const lock = await locks.acquire('order', { ttl: '10s', renew: false });
    jest.setSystemTime(Date.now() + 11_000);
    await expect(makeLost(locks, 'order')).rejects.toBeInstanceOf(LockArgumentError);
    expect(lock.lost).toMatchObject({ reason: 'expired' });
  });

  test('closes at once if it holds no lock, and after the drain otherwise', async () => {
    await client().close();
    const lock = await locks.acquire('order');
    const closing = outcomeOf(locks.close().then(() => 'closed'));
    await jest.advanceTimersByTimeAsync(999);
    expect(closing.settled).toBeUndefined();
    await jest.advanceTimersByTimeAsync(1);
    expect(closing.settled).toBe('closed');
    expect(lock.lost).toMatchObject({ reason: 'shutdown' });
  });

  test('leaves no timer after it has closed', async () => {
    const lock = await locks.acquire('order');
    const waiting = outcomeOf(client().acquire('order', { wait: '1s' }));
    await jest.advanceTimersByTimeAsync(1_100);
    expect(waiting.settled).toBeInstanceOf(LockTimeoutError);
    await lock.release();
    await locks.close();
    await jest.advanceTimersByTimeAsync(10_000);
    expect(jest.getTimerCount()).toBe(0);
  });

  describe('after it was used with another clock', () => {
    async function useAll(): Promise<void> {
      const lock = await locks.acquire('order', { ttl: '1s', wait: '1s' });
      await lock.release();
    }

    test('times out waiters and renews leases after a switch from real to fake timers', async () => {
      jest.useRealTimers();
      await useAll();
      jest.useFakeTimers();
      const lock = await locks.acquire('order', { ttl: '1s' });
      const waiting = outcomeOf(locks.acquire('order', { wait: '1s' }));
      await jest.advanceTimersByTimeAsync(1_010);
      expect(waiting.settled).toBeInstanceOf(LockTimeoutError);
      await jest.advanceTimersByTimeAsync(10_000);
      expect(lock.held).toBe(true);
      await lock.release();
    });

    test('times out waiters and renews leases after a switch from fake to real timers', async () => {
      await useAll();
      jest.useRealTimers();
      const lock = await locks.acquire('order', { ttl: '2s' });
      const waiting = outcomeOf(locks.acquire('order', { wait: 100 }));
      await waitFor(() => waiting.settled);
      expect(waiting.settled).toBeInstanceOf(LockTimeoutError);
      // A renewal shows as an increase in the remaining time.
      let last = Infinity;
      await waitFor(() => {
        const before = last;
        last = lock.remaining;
        return last > before;
      });
      expect(lock.held).toBe(true);
      await lock.release();
    });

    test('times out waiters and renews leases after a switch to new fake timers', async () => {
      await useAll();
      jest.useFakeTimers();
      const lock = await locks.acquire('order', { ttl: '1s' });
      const waiting = outcomeOf(locks.acquire('order', { wait: '1s' }));
      await jest.advanceTimersByTimeAsync(2_000);
      expect(waiting.settled).toBeInstanceOf(LockTimeoutError);
      expect(lock.held).toBe(true);
      await lock.release();
    });
  });
});
