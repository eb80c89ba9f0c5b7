import { describe, expect, test } from '@jest/globals';
import { isGood, textOf, type Figure } from '../../../testkit/campaign/figures.ts';
import { Cleanup } from '../../../testkit/cleanup.ts';
import { figuresOf } from '../../../scripts/siege/report.ts';
import { run } from '../../../scripts/siege/run.ts';
import { describeWithServers } from '../../support/servers/redis.js';
import { CAMPAIGN_SEED } from '../../support/assertions/seed.js';

type Options = Parameters<typeof run>[0];
type More = Parameters<typeof run>[2];

/** Each safeguard, the figure that exposes its absence, and the options needed. */
const BROKEN = [
  ['index', 'users with several orders', {}],
  ['gate', 'promises that were not kept', { mixed: false }],
  ['reconciler', 'accepted orders lost', { settlesWithinMs: 3_000 }],
] as const;

async function siege(options: Partial<Options>, more?: More): Promise<Figure[]> {
  const cleanup = new Cleanup();
  try {
    return figuresOf(
      await run(
        { ms: 5_000, seed: 1, fsync: 'always', break: undefined, restarts: undefined, ...options },
        cleanup,
        more,
      ),
    );
  } finally {
    await cleanup.run();
  }
}

describeWithServers('A short siege', () => {
  test('passes an intact app', async () => {
    const figures = await siege({ ms: 8_000, seed: CAMPAIGN_SEED });
    if (!isGood(figures)) throw new Error(textOf(figures));
    expect(isGood(figures)).toBe(true);
  }, 400_000);

  test('loses no job and no request in rolling restarts', async () => {
    const figures = await siege({ restarts: 4 }, { nodes: 2 });
    expect(figures.filter(({ good }) => !good)).toEqual([]);
  }, 400_000);

  describe('of a broken app', () => {
    test('detects the broken part', async () => {
      // Faults that leave nothing behind that one would have to wait for.
      const only = ['jobs run twice', 'reservations moved twice', 'MariaDB far away'];
      const found = await Promise.all(
        BROKEN.map(async ([part, name, more]) => {
          const figures = await siege({ break: part }, { nodes: 2, only, ...more });
          return [part, Number(figures.find((figure) => figure.name === name)?.value) > 0] as const;
        }),
      );
      expect(Object.fromEntries(found)).toEqual({ index: true, gate: true, reconciler: true });
    }, 400_000);

    test('loses jobs and requests in rolling restarts if nodes refuse locks too early', async () => {
      const text = textOf(await siege({ restarts: 4, break: 'shutdown' }, { nodes: 2, settlesWithinMs: 0 }));
      expect(text).toMatch(/^jobs that failed: .*shut/m);
      expect(text).toMatch(/^accepted requests that got a 5xx: 503 .*LOCK_SHUTDOWN/m);
    }, 400_000);
  });
});
