import type { Percentiles } from '../frames.js';

/** Counts durations by bucket. Each bucket is 20 % wider than the last, so histograms are small and easy to add up. */
export type Histogram = Record<number, number>;

/** The upper limit of the first bucket, in ms. */
const SMALLEST_MS = 0.01;
const GROWTH = 1.2;
const LOG_GROWTH = Math.log(GROWTH);

export function record(histogram: Histogram, ms: number): void {
  const bucket = ms <= SMALLEST_MS ? 0 : Math.ceil(Math.log(ms / SMALLEST_MS) / LOG_GROWTH);
  histogram[bucket] = (histogram[bucket] ?? 0) + 1;
}

/** Adds up counts by name, such as the buckets of two histograms. */
export function addTo(sum: Record<string, number>, other: Readonly<Record<string, number>>): void {
  for (const name of Object.keys(other)) sum[name] = (sum[name] ?? 0) + (other[name] ?? 0);
}

/** Returns undefined if the histogram is empty. */
export function toPercentiles(histogram: Histogram): Percentiles | undefined {
  const buckets = Object.entries(histogram).map(([bucket, count]) => [Number(bucket), count] as const);
  const all = buckets.reduce((sum, [, count]) => sum + count, 0);
  if (all === 0) return undefined;
  const percentile = (share: number): number => {
    let left = Math.ceil(all * share);
    const [bucket = 0] = buckets.find(([, count]) => (left -= count) <= 0) ?? [];
    return Math.round(SMALLEST_MS * GROWTH ** bucket * 100) / 100;
  };
  return { p50: percentile(0.5), p99: percentile(0.99) };
}
