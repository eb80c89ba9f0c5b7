import { describe, expect, test } from '@jest/globals';
import type { LockHandle, LockOptions } from 'nestjs-redis-lock/core';
import { randomOf } from '../../../testkit/campaign/plan.ts';
import { expectBetween } from '../../support/assertions/bounds.js';
import { recordEvents } from '../../support/assertions/outcomes.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

describe('Carts with a best seller', () => {
  const fixture = VirtualFixture.use();
  const [SHOPPERS, WORK_MS, FOR_MS] = [30, 40, 8_000];

  test.each<[number, LockOptions]>([
    [2, {}],
    [6, {}],
    [2, { fair: true }],
    [2, { mode: 'write' }],
  ])('wait less than twice as long as for one global lock, on %s nodes with %j', async (nodes, options) => {
    const clients = Array.from({ length: nodes }, () => fixture.client());
    const random = randomOf(1);
    const sku = (): string => `sku:${(Math.floor(1_000 * random() ** 6) * 7_919 + 503) % 1_000}`;
    const waits: number[] = [];
    const shop = async (_: unknown, shopper: number): Promise<void> => {
      while (fixture.now < FOR_MS) {
        const [cart, from] = [Array.from({ length: 1 + Math.floor(random() * 5) }, sku), fixture.now];
        const buy = async (): Promise<void> => {
          waits.push(fixture.now - from);
          await fixture.sleep(WORK_MS);
        };
        await clients[shopper % nodes]?.run(cart, buy, options);
      }
    };
    await Promise.all(Array.from({ length: SHOPPERS }, shop));
    expect(Math.max(...waits)).toBeLessThan(2 * SHOPPERS * WORK_MS);
    expect(waits.length).toBeGreaterThan((1.3 * FOR_MS) / WORK_MS);
    await fixture.expectNothingLeft();
  });
});

describe.each(['redis', 'memory', 'redlock'] as const)('A list that queues again on %s', (backend) => {
  const fixture = VirtualFixture.use(backend);
  const hasQueue = backend !== 'redlock';

  /** Starts calls 100 ms apart, and records the order in which they run. */
  function inOrder() {
    const order: string[] = [];
    const calls: Promise<unknown>[] = [];
    return {
      async start(name: string, call: (work: () => unknown) => Promise<unknown>): Promise<void> {
        calls.push(call(() => order.push(name)));
        await fixture.sleep(100);
      },
      async afterReleasing(...locks: LockHandle[]): Promise<string[]> {
        for (const lock of locks) {
          await lock.release();
          await fixture.sleep(100);
        }
        await Promise.all(calls);
        await fixture.expectNothingLeft();
        return order;
      },
    };
  }

  test.each<LockOptions>(hasQueue ? [{}, { permits: 1 }, { mode: 'write' }] : [{}])(
    'with %j goes between the earlier and the later callers of its node',
    async (options) => {
      const [client, other, calls] = [fixture.client(), fixture.client(), inOrder()];
      const [a, b] = [await other.acquire('a', options), await other.acquire('b', options)];
      await calls.start('earlier', async (work) => client.run('b', work, options));
      await calls.start('list', async (work) => client.run(['a', 'b'], work, options));
      await calls.start('later', async (work) => client.run('b', work, options));
      expect(await calls.afterReleasing(a, b)).toEqual(['earlier', 'list', 'later']);
    },
  );

  test('keeps the key that it has waited for only briefly', async () => {
    const [client, other] = [fixture.client(), fixture.client()];
    const [a, b] = [await other.acquire('a'), await other.acquire('b')];
    const list = client.run(['a', 'b'], () => 'ran');
    await fixture.sleep(100);
    const released = recordEvents(client, 'released');
    await a.release();
    await fixture.sleep(100);
    expect(released.map(({ key }) => key)).toEqual(['a']);
    const briefMs = hasQueue ? 5 : 50;
    expectBetween(released[0]?.heldMs ?? 0, briefMs - 1, briefMs + 5);
    await b.release();
    expect(await list).toBe('ran');
  });

  if (!hasQueue) return;
  const fair = { fair: true };

  test('with "fair" goes between the earlier and the later callers of other nodes', async () => {
    const [other, calls] = [fixture.client(), inOrder()];
    const [a, b] = [await other.acquire('a'), await other.acquire('b')];
    await calls.start('earlier', async (work) => fixture.client().run('b', work, fair));
    await calls.start('list', async (work) => fixture.client().run(['a', 'b', 'free'], work, fair));
    await calls.start('later', async (work) => fixture.client().run('b', work, fair));
    expect(await calls.afterReleasing(a, b)).toEqual(['earlier', 'list', 'later']);
  });

  test("isn't dated to an outer lock that it re-enters", async () => {
    const [client, other, calls] = [fixture.client(), fixture.client(), inOrder()];
    const [outer, b] = [await client.acquire('a'), await other.acquire('b')];
    await calls.start('earlier', async (work) => fixture.client().run('b', work, fair));
    await calls.start('list', async (work) => outer.run(async () => client.run(['a', 'b'], work, fair)));
    expect(await calls.afterReleasing(b, outer)).toEqual(['earlier', 'list']);
  });

  test('goes ahead of later callers of other nodes once it keeps a key', async () => {
    const [other, calls] = [fixture.client(), inOrder()];
    let theirs = await other.acquire('c');
    await calls.start('list', async (work) => fixture.client().run(['a', 'b', 'c'], work));
    for (const [round, key] of ['b', 'c', 'b'].entries()) {
      const next = await other.acquire(key);
      if (round === 2) await calls.start('later', async (work) => fixture.client().run(key, work));
      await theirs.release();
      await fixture.sleep(100);
      theirs = next;
    }
    expect(await other.isLocked('a')).toBe(true);
    expect(await calls.afterReleasing(theirs)).toEqual(['list', 'later']);
  });
});
