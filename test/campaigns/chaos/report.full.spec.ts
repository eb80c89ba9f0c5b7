import { describe, expect, test } from '@jest/globals';
import { figuresOf, type Run } from '../../../scripts/chaos/report.ts';
import { isGood, textOf, type Figure } from '../../../testkit/campaign/figures.ts';
import type { HoldRecord } from '../../../testkit/history/critical-section.ts';

/** Holds of one key that follow one another; each caller requested the lock before the previous one left. */
function holds(count: number, more: Partial<HoldRecord> = {}): HoldRecord[] {
  return Array.from({ length: count }, (_, index) => ({
    key: 'order',
    who: `caller ${index}`,
    token: index + 1,
    asked: index * 10 - 5,
    from: index * 10,
    until: index * 10 + 9,
    ...more,
  }));
}

const good: Run = {
  holds: holds(1_001),
  paid: [{ key: 'payment', at: 20, result: { key: 'payment', ranAt: 10 } }],
  losses: [],
  counters: { order: 0 },
  faults: { 'server hangs': 4, 'process killed': 2 },
  ms: 30_000,
  asked: 30_000,
  mishandled: [],
  leftovers: [],
  crashes: [],
};

const figure = (run: Run, name: string): Figure | undefined => figuresOf(run).find((each) => each.name === name);

describe('The report of a chaos run', () => {
  test('counts a payment that runs after a caller has its result, unless a server may have lost that', () => {
    const ranAt = (from: number, losses: Run['losses'] = []): unknown => {
      const again = holds(1, { key: 'payment', from, until: from + 1 });
      return figure({ ...good, holds: again, losses }, 'payments repeated or mixed up')?.value;
    };
    expect([ranAt(15), ranAt(30), ranAt(20_000)]).toEqual([0, 1, 0]);
    expect([0, 25, 35].map((from) => ranAt(30, [{ from, until: from + 2 }]))).toEqual([1, 0, 1]);
  });

  test("counts a call that gets another payment's result, and fails if no call got any", () => {
    const paid = [{ key: 'payment', at: 20, result: { key: 'refund', ranAt: 10 } }];
    expect(figure({ ...good, paid }, 'payments repeated or mixed up')?.value).toBe(1);
    expect([[], undefined].map((none) => isGood(figuresOf({ ...good, paid: none })))).toEqual([false, true]);
  });

  test('has its figures', () => {
    const figures = figuresOf(good);
    expect(figures.map(({ name, value }) => [name, value])).toEqual([
      ['contended acquisitions', 1_000],
      ['faults injected', '6 (4 × server hangs, 2 × process killed)'],
      ['overlaps of valid holds', 0],
      ['tokens out of order', 0],
      ['lost updates behind the fence', 0],
      ['idempotent calls', 1],
      ['payments repeated or mixed up', 0],
      ['longest time nobody could lock', '10 ms'],
      ['mishandled refusals', 0],
      ['keys left over', 0],
      ['unhandled rejections', 0],
    ]);
    expect(isGood(figures)).toBe(true);
  });

  test('requires fewer contended acquisitions in a short run', () => {
    const short = { ...good, ms: 6_000, asked: 6_000 };
    expect(isGood(figuresOf({ ...short, holds: holds(201) }))).toBe(true);
    expect(figure({ ...short, holds: holds(200) }, 'contended acquisitions')?.good).toBe(false);
  });

  test.each<[string, Partial<Run>]>([
    ['contended acquisitions', { holds: holds(1_000) }],
    ['contended acquisitions', { holds: holds(2_000, { asked: Infinity }) }],
    ['faults injected', { faults: {} }],
    ['faults injected', { faults: { 'server hangs': 5 } }],
    ['overlaps of valid holds', { holds: [...holds(1_001), { ...holds(1)[0], until: 12 } as HoldRecord] }],
    ['tokens out of order', { holds: holds(1_001).map((hold, index) => (index === 9 ? { ...hold, token: 1 } : hold)) }],
    ['lost updates behind the fence', { counters: { order: 1 } }],
    ['mishandled refusals', { mishandled: ['OOM: the payment runs twice'] }],
    ['keys left over', { leftovers: ['chaos:{order}'] }],
    ['unhandled rejections', { crashes: ['Error: nobody caught it'] }],
  ])('fails on a bad value for "%s"', (name, change) => {
    const run = { ...good, ...change };
    expect(figure(run, name)?.good).toBe(false);
    expect(isGood(figuresOf(run))).toBe(false);
    expect(textOf(figuresOf(run))).toContain(`✗ ${name}`);
  });

  test('does not count holders that may share the lock as contended', () => {
    const readers = holds(1_001, { until: 20_000, permits: 1, limit: 1_000_000 });
    expect(figure({ ...good, holds: readers }, 'contended acquisitions')?.value).toBe(0);
    const writers = holds(1_001, { permits: 1_000_000, limit: 1_000_000 });
    expect(figure({ ...good, holds: writers }, 'contended acquisitions')?.value).toBe(1_000);
  });

  test('lists the problems before the figures', () => {
    const text = textOf(figuresOf({ ...good, crashes: ['Error: nobody caught it'] }));
    expect(text).toMatch(/^unhandled rejections: Error: nobody caught it\n/);
  });

  test('shows the longest time without an acquisition', () => {
    const later = holds(1_001).map((hold) => ({ ...hold, from: hold.from + 5_000, until: hold.until + 5_000 }));
    const run = { ...good, holds: [...holds(1), ...later] };
    expect(figure(run, 'longest time nobody could lock')?.value).toBe('5000 ms');
  });
});
