import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { sleep } from '../../../../../test/support/doubles/link.js';
import { MemoryFixture, outcomeOf } from '../../../../../test/support/fixtures/memory-fixture.js';
import { recordEvents } from '../../../../../test/support/assertions/outcomes.js';
import { createLockClient, LockUnavailableError, MemoryLockStore } from '../../index.js';
import type { RenewCommand, RenewReply } from '../../store/index.js';

/** Counts the renewals that it receives, and replies after a delay. */
class SlowStore extends MemoryLockStore {
  readonly renewals: number[] = [];

  constructor(private readonly replyDelayMs: number) {
    super();
  }

  override renew(commands: readonly RenewCommand[]): Promise<RenewReply>[] {
    this.renewals.push(commands.length);
    return super.renew(commands).map(async (reply) => {
      await new Promise((resolve) => setTimeout(resolve, this.replyDelayMs));
      return reply;
    });
  }
}

describe('Watchdog', () => {
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());

  test.each(['30s', '1h'] as const)(
    'renews 1,200 locks with a lease of %s once per third of the lease, in batches',
    async (ttl) => {
      const store = new SlowStore(100);
      const client = createLockClient({ store });
      const failed = jest.fn();
      client.events.on('renewalFailed', failed);
      const keys = Array.from({ length: 1_200 }, (_, n) => `order-${n}`);
      const locks = await Promise.all(keys.map(async (key) => client.acquire(key, { ttl, maxHold: '2h' })));
      const third = ttl === '30s' ? 10_000 : 1_200_000;
      for (const round of [1, 2, 3]) {
        await jest.advanceTimersByTimeAsync(third + 1_000);
        expect(store.renewals).toEqual(Array.from({ length: round }, () => [1_000, 200]).flat());
      }
      expect(failed).not.toHaveBeenCalled();
      expect(locks.every((lock) => lock.held)).toBe(true);
      await Promise.all(locks.map(async (lock) => lock.release()));
      await client.close();
    },
  );

  test('renews leases together that are due at about the same time', async () => {
    const store = new SlowStore(0);
    const client = createLockClient({ store, ttl: '30s' });
    const first = await client.acquire('order');
    await jest.advanceTimersByTimeAsync(500);
    const second = await client.acquire('stock');
    await jest.advanceTimersByTimeAsync(11_000);
    expect(store.renewals).toEqual([2]);
    await Promise.all([first.release(), second.release()]);
    await client.close();
  });

  test('resends a renewal that has no reply after 5 s, and reports the failure once', async () => {
    const store = new SlowStore(1_000_000);
    const client = createLockClient({ store });
    const failed = jest.fn();
    client.events.on('renewalFailed', failed);
    const lock = await client.acquire('order', { ttl: '1h', maxHold: '2h' });
    await jest.advanceTimersByTimeAsync(1_200_000 + 25_500);
    expect(store.renewals).toEqual([1, 1, 1, 1, 1, 1]);
    expect(failed).toHaveBeenCalledTimes(1);
    await lock.release();
    await client.close();
  });
});

describe('The watchdog of a client', () => {
  const fixture = MemoryFixture.use();
  const failure = async (): Promise<never> => Promise.reject(new LockUnavailableError('order', 'no connection'));

  test.each<[string, () => Promise<RenewReply>]>([
    ['finds the lock gone', async () => ({ status: 'gone' })],
    ['fails', failure],
  ])('ignores a renewal that %s after the release has begun', async (_, reply) => {
    const { client, link } = fixture.client();
    const failed = recordEvents(client, 'renewalFailed');
    const lock = await client.acquire('order', { ttl: '30s' });
    link.next('renew', async () => sleep(100).then(reply));
    link.next('release', async (carryOut) => sleep(100).then(carryOut));
    await fixture.pass(10_050);
    const outcome = outcomeOf(lock.release());
    await fixture.pass(100);
    expect([outcome.value, failed]).toEqual(['released', []]);
  });

  test('ignores a renewal that fails after a later one has succeeded', async () => {
    const { client, link } = fixture.client();
    await client.acquire('order', { ttl: '30s' });
    link.next('renew', async () => sleep(7_000).then(failure));
    await fixture.pass(18_000);
    expect(await client.health()).toMatchObject({ status: 'up' });
  });

  test('does not report a released lock as a long hold', async () => {
    const { client } = fixture.client();
    await client.acquire('stock', { maxHold: '1h' });
    await client.run('order', () => undefined, { ttl: '5m' });
    await fixture.pass(61_000);
    expect(fixture.warnings).toEqual([]);
  });

  test('renews a short lease beside a long one, if the timers were faked after the client was created', async () => {
    jest.useRealTimers();
    const { client } = fixture.client();
    jest.useFakeTimers();
    const short = await client.acquire('order', { ttl: '3s' });
    await client.acquire('stock', { ttl: '1h' });
    await fixture.pass(5_000);
    expect(short.held).toBe(true);
  });

  test.each(['the client has closed', 'it has been idle for 2 s'])('leaves no timer once %s', async (when) => {
    const { client } = fixture.client();
    for (const ttl of ['1h', '1m'] as const) await client.run('order', () => undefined, { ttl });
    await (when === 'the client has closed' ? client.close() : fixture.pass(2_000));
    await fixture.store.close();
    expect(jest.getTimerCount()).toBe(0);
  });
});
