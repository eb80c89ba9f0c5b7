import { describe, expect, test } from '@jest/globals';
import { addTo, record, toPercentiles, type Histogram } from './histogram.js';

describe('A histogram of durations', () => {
  const of = (...all: number[]): Histogram => {
    const distribution: Histogram = {};
    for (const ms of all) record(distribution, ms);
    return distribution;
  };

  test('has percentiles that are at most a fifth too high', () => {
    for (const ms of [0.02, 0.3, 1, 7, 99, 5_000, 3_600_000]) {
      const { p50 = 0, p99 = 0 } = toPercentiles(of(ms)) ?? {};
      expect(p50).toBe(p99);
      expect(p50).toBeGreaterThanOrEqual(ms * 0.99);
      expect(p50).toBeLessThanOrEqual(ms * 1.21);
    }
  });

  test('separates the median from the tail', () => {
    const { p50 = 0, p99 = 0 } = toPercentiles(of(...Array.from({ length: 98 }, () => 1), 500, 500)) ?? {};
    expect(p50).toBeLessThan(1.3);
    expect(p99).toBeGreaterThan(499);
  });

  test('can be added to another after a round trip through JSON', () => {
    const sum = of(1, 1);
    addTo(sum, JSON.parse(JSON.stringify(of(1, 100))) as Histogram);
    expect(sum).toEqual(of(1, 1, 1, 100));
  });

  test('has no percentiles if it is empty', () => {
    expect(toPercentiles({})).toBeUndefined();
  });
});
