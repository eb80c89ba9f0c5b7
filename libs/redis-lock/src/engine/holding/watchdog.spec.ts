import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { createLockClient, MemoryLockStore } from '../../index.js';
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
