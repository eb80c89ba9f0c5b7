import type { Histogram, Meter, Observable } from '@opentelemetry/api';
import { METRIC_PREFIX, METRICS, type Metric } from './metric-table.js';

type Table = typeof METRICS;

/**
 * Histograms record each value. Everything else is counted by the library and read when metrics are collected, which
 * costs next to nothing per lock.
 */
export type Instruments = {
  readonly [Name in keyof Table]: Table[Name]['kind'] extends 'histogram' ? Histogram : Observable;
};

export function createInstruments(meter: Meter): Instruments {
  const instruments = Object.entries(METRICS).map(([name, metric]) => [name, create(meter, metric)]);
  return Object.fromEntries(instruments) as Instruments;
}

function create(meter: Meter, { name, kind, unit, description, buckets }: Metric): Histogram | Observable {
  const fullName = METRIC_PREFIX + name;
  const options = { unit, description };
  switch (kind) {
    case 'histogram':
      return meter.createHistogram(fullName, {
        ...options,
        advice: { explicitBucketBoundaries: [...(buckets ?? [])] },
      });
    case 'counter':
      return meter.createObservableCounter(fullName, options);
    case 'up-down counter':
      return meter.createObservableUpDownCounter(fullName, options);
    case 'gauge':
      return meter.createObservableGauge(fullName, options);
  }
}
