import { expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import { connected } from '../../support/time/connected.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { recordEvents } from '../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { Inside, opposedPairs } from './opposed.js';

describeWithRedisServer('Several keys under contention', () => {
  const fixture = LockFixture.use();

  async function clients(count: number): Promise<LockClient[]> {
    const made = Array.from({ length: count }, () => fixture.client());
    await Promise.all(made.map(async (client) => connected(client)));
    return made;
  }

  test.each([1, 2, 5])(
    'do not deadlock with [a, b] against [b, a], a hundred times in %s clients',
    async (count) => {
      const all = await clients(count);
      const acquired = all.map((client) => recordEvents(client, 'acquired'));
      expect(await opposedPairs(all)).toEqual({ calls: 200, most: 1 });
      // Few keys are acquired and released unused.
      expect(acquired.flat().length).toBeLessThan(2 * 400);
      await fixture.expectNothingLeft();
    },
    180_000,
  );

  test('do not deadlock with fair callers', async () => {
    const all = await clients(2);
    const inside = new Inside();
    const sets = [
      ['a', 'b'],
      ['b', 'a'],
      ['b', 'c'],
      ['c', 'a'],
    ];
    await Promise.all(
      Array.from({ length: 80 }, async (_, n) =>
        all[n % 2]?.run(sets[n % 4] ?? [], async ({ keys }) => inside.of(keys), { wait: '50s', fair: true }),
      ),
    );
    expect(inside.seen).toEqual({ calls: 80, most: 1 });
    await fixture.expectNothingLeft();
  });

  test('do not deadlock with five dining philosophers', async () => {
    const all = await clients(5);
    const inside = new Inside();
    const fork = (n: number): string => `fork ${n % 5}`;
    const eat = async (n: number): Promise<void> => {
      for (let meal = 0; meal < 20; meal++) {
        await all[n]?.run([fork(n), fork(n + 1)], async ({ keys }) => inside.of(keys), { wait: '50s' });
      }
    };
    await Promise.all([0, 1, 2, 3, 4].map(eat));
    expect(inside.seen).toEqual({ calls: 100, most: 1 });
    await fixture.expectNothingLeft();
  });
});
