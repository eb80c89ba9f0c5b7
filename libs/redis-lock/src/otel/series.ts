import type { Attributes, BatchObservableResult, Histogram, Observable } from '@opentelemetry/api';
import { time } from '../shared/time.js';

/** Series of one metric that have some of their attributes in common. Each is made once, when it's needed. */
export class SeriesMap<Series> {
  private readonly all = new Map<string, Series>();

  constructor(
    private readonly common: Attributes,
    private readonly create: (attributes: Attributes) => Series,
  ) {}

  /**
   * @param key distinguishes this series from the others.
   * @param own returns the attributes that the others don't have.
   */
  of(key: string, own: (key: string) => Attributes): Series {
    let series = this.all.get(key);
    if (!series) {
      series = this.create({ ...this.common, ...own(key) });
      this.all.set(key, series);
    }
    return series;
  }

  values(): Iterable<Series> {
    return this.all.values();
  }
}

/** One series of a counter. It's read when metrics are collected, so counting costs next to nothing. */
export class Count {
  value = 0;

  constructor(
    private readonly counter: Observable,
    private readonly attributes: Attributes,
  ) {}

  observe(result: BatchObservableResult): void {
    result.observe(this.counter, this.value, this.attributes);
  }
}

/** How many values per second each series of a histogram records before it starts to sample. */
export const SAMPLES_PER_SECOND = 1_000;

/**
 * One series of a histogram. The SDK needs up to 2 µs for a value, which is a lot for a lock that is passed on 40,000
 * times a second. So a series takes a sample if it gets more values than that.
 */
export class Durations {
  private allowance: number;
  private refilledAt = time.now();

  /** @param samplesPerSecond how many values per second the series records, all at once or spread out. */
  constructor(
    private readonly histogram: Histogram,
    private readonly attributes: Attributes,
    private readonly samplesPerSecond = SAMPLES_PER_SECOND,
  ) {
    this.allowance = samplesPerSecond;
  }

  record(ms: number): void {
    if (this.allowance < 1) this.refill();
    if (this.allowance < 1) return;
    this.allowance--;
    this.histogram.record(ms / 1_000, this.attributes);
  }

  private refill(): void {
    const now = time.now();
    this.allowance = Math.min(this.samplesPerSecond, ((now - this.refilledAt) * this.samplesPerSecond) / 1_000);
    if (this.allowance < 1) return;
    this.refilledAt = now;
  }
}
