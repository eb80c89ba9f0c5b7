import { describe, expect, test } from '@jest/globals';
import { LockTimeoutError, type LockClient, type LockKeys, type LockOptions } from 'nestjs-redis-lock/core';
import { expectBetween } from '../../support/assertions/bounds.js';
import { rejection, timed } from '../../support/assertions/outcomes.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

const CRASHED = 'has probably crashed';
const USUAL = 'Raise "wait", shorten the work under the lock, or make the key narrower.';

async function timeoutOf(client: LockClient, keys: LockKeys, options?: LockOptions): Promise<LockTimeoutError> {
  const error = await rejection(client.acquire(keys, options));
  expect(error).toBeInstanceOf(LockTimeoutError);
  return error as LockTimeoutError;
}

describe.each(['redis', 'redlock'] as const)('A timeout on %s', (backend) => {
  const fixture = VirtualFixture.use(backend);

  /** Takes the key on a node that is silent from then on. */
  async function crashWith(options?: LockOptions): Promise<void> {
    const holder = fixture.client();
    await holder.acquire('order', options);
    fixture.cutOff(holder);
  }

  describe('says that the holder has probably crashed', () => {
    test.each<[LockKeys]>([['order'], [['cart', 'order']]])('and when %j will be free', async (keys) => {
      await crashWith();
      await fixture.sleep(8_000);
      const client = fixture.client();
      const { message, details, holder } = await timeoutOf(client, keys);
      expect(message).toMatch(/probably crashed, unless it uses a different "renew".* the key will be free in \d+ ms/);
      expect([message, details].map((text) => text.includes(holder?.holder ?? ''))).toEqual([false, true]);
      const promisedMs = Number(/free in (\d+) ms/.exec(message)?.[1]);
      const { ms } = await timed(async () => client.run(keys, () => undefined, { wait: '1m' }));
      expectBetween(ms, promisedMs - 5, promisedMs + 20);
    });

    test('instead of advising on the order of locks', async () => {
      await crashWith();
      const client = fixture.client();
      const waitInside = async () => client.run('cart', async () => timeoutOf(client, 'order'));
      expect((await waitInside()).message).toContain('opposite order');
      await fixture.sleep(3_000);
      const { message, holding } = await waitInside();
      expect(message).toContain(CRASHED);
      expect(message).not.toContain('opposite order');
      expect(holding).toEqual(['cart']);
    });

    test('once half of a shorter lease has run down, although it was renewed before', async () => {
      const holder = fixture.client();
      await holder.acquire('order', { ttl: '9s' });
      const waiting = timeoutOf(fixture.client(), 'order', { wait: '11s' });
      await fixture.sleep(4_000);
      fixture.cutOff(holder);
      expect((await waiting).message).toContain(CRASHED);
    });
  });

  describe("doesn't blame", () => {
    test.each<[LockOptions, LockOptions]>([
      [{}, {}],
      [{}, { wait: '20s' }],
      [{ renew: '15s' }, { renew: '15s' }],
      [{ ttl: '3s' }, {}],
      [{ ttl: '9s' }, {}],
      [{ ttl: '3s' }, { wait: 500 }],
      [{ ttl: '5m' }, {}],
    ])('a live holder with %j for a caller with %j', async (theirs, ours) => {
      const lock = await fixture.client().acquire('order', theirs);
      const client = fixture.client();
      while (fixture.now < 70_000) expect((await timeoutOf(client, 'order', ours)).message).toContain(USUAL);
      expect(await lock.release()).toBe('released');
    });

    test('a recent holder whose whole lease is shorter than ours', async () => {
      await fixture.client().acquire('order', { ttl: '18s' });
      expect((await timeoutOf(fixture.client(), 'order')).message).toContain(USUAL);
    });

    test('a fixed lease if the caller asks for one too', async () => {
      await fixture.client().acquire('order', { renew: false });
      const { message } = await timeoutOf(fixture.client(), 'order', { renew: false, wait: '25s' });
      expect(message).toContain(USUAL);
    });

    test('a holder in the same client', async () => {
      const client = fixture.client();
      await client.acquire('order', { renew: false, fair: backend === 'redis' });
      expect((await timeoutOf(client, 'order', { wait: '25s' })).message).toContain(USUAL);
    });

    test('a cooldown', async () => {
      await fixture.client().run('order', () => undefined, { minHold: '30s' });
      expect((await timeoutOf(fixture.client(), 'order', { wait: '25s' })).message).toContain(USUAL);
    });
  });

  if (backend === 'redis') {
    test("doesn't blame a lock that waits to be joined", async () => {
      await fixture.client().run('order', (lock) => lock.serialize({ keep: '30s' }));
      expect((await timeoutOf(fixture.client(), 'order', { wait: '25s' })).message).toContain(USUAL);
    });

    test("says when a crashed holder's permit will be free", async () => {
      await crashWith({ permits: 2 });
      await fixture.client().acquire('order', { permits: 2 });
      const { message } = await timeoutOf(fixture.client(), 'order', { permits: 2, wait: '20s' });
      expect(message).toMatch(/its share of the key will be free in (99|100)\d\d ms/);
    });
  }
});
