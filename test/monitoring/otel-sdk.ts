import { afterAll, afterEach, beforeAll, beforeEach } from '@jest/globals';
import { context, trace, type Attributes } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { MeterProvider, MetricReader, type Histogram, type MetricData } from '@opentelemetry/sdk-metrics';
import { TracerProvider, InMemorySpanExporter, SimpleSpanProcessor, type ReadableSpan } from '@opentelemetry/sdk-trace';
import type { LockTelemetry } from '../../libs/redis-lock/src/shared/telemetry.js';
import { openTelemetry, type OpenTelemetryOptions } from 'nestjs-redis-lock/otel';
import { waitFor } from '../support/time/wait-for.js';

/** Collects metrics when a test asks for them. */
class Reader extends MetricReader {
  protected override async onForceFlush(): Promise<void> {}
  protected override async onShutdown(): Promise<void> {}
}

/** What a metric has recorded: a number, or how many values a histogram has and their sum. */
export interface Point {
  readonly attributes: Attributes;
  readonly value: number | Histogram;
}

/** OpenTelemetry's SDK, with everything that it gets in memory. New for each test. */
export class OtelSdk {
  private reader!: Reader;
  private meterProvider!: MeterProvider;
  private exporter!: InMemorySpanExporter;
  private tracerProvider!: TracerProvider;

  static use(): OtelSdk {
    const sdk = new OtelSdk();
    beforeAll(() => void context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable()));
    beforeEach(() => {
      sdk.reader = new Reader();
      sdk.meterProvider = new MeterProvider({ readers: [sdk.reader] });
      sdk.exporter = new InMemorySpanExporter();
      sdk.tracerProvider = new TracerProvider({
        spanProcessors: [new SimpleSpanProcessor({ exporter: sdk.exporter })],
      });
    });
    afterEach(async () => {
      await sdk.meterProvider.shutdown();
      await sdk.tracerProvider.shutdown();
    });
    afterAll(() => context.disable());
    return sdk;
  }

  telemetry(options: OpenTelemetryOptions = {}): LockTelemetry {
    return openTelemetry({ tracerProvider: this.tracerProvider, meterProvider: this.meterProvider, ...options });
  }

  async metrics(): Promise<readonly MetricData[]> {
    const { resourceMetrics, errors } = await this.reader.collect();
    if (errors.length > 0) throw new AggregateError(errors, 'Metrics could not be collected');
    return resourceMetrics.scopeMetrics.flatMap(({ metrics }) => metrics);
  }

  /** The series of a metric that have these attributes; `name` without the prefix. */
  async points(name: string, attributes: Attributes = {}): Promise<Point[]> {
    const metric = (await this.metrics()).find(({ descriptor }) => descriptor.name === `nestjs_redis_lock.${name}`);
    const points = (metric?.dataPoints ?? []) as readonly Point[];
    return points.filter((point) =>
      Object.entries(attributes).every(([key, value]) => point.attributes[key] === value),
    );
  }

  /** Sums the series of a metric that have these attributes. For a histogram, it sums their counts. */
  async value(name: string, attributes: Attributes = {}): Promise<number | undefined> {
    const points = await this.points(name, attributes);
    const numbers = points.map(({ value }) => (typeof value === 'number' ? value : value.count));
    return numbers.length > 0 ? numbers.reduce((sum, each) => sum + each) : undefined;
  }

  /** Runs work in a span, as an HTTP server does for each request. */
  async inSpan<T>(name: string, work: () => Promise<T>): Promise<T> {
    const span = this.tracerProvider.getTracer('test').startSpan(name);
    try {
      return await context.with(trace.setSpan(context.active(), span), work);
    } finally {
      span.end();
    }
  }

  /** The spans that have ended. */
  get spans(): readonly ReadableSpan[] {
    return this.exporter.getFinishedSpans();
  }

  /** Waits until a span of that name has ended: the one that did so last. */
  async span(name: string): Promise<ReadableSpan> {
    return waitFor(() => this.spans.findLast((span) => span.name === name), { what: `the span "${name}" ends` });
  }
}
