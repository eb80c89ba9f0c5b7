import type { MeterProvider, TracerProvider } from '@opentelemetry/api';
import type {
  Acquired,
  AcquireTelemetry,
  ClientTelemetry,
  ExpectedLock,
  HoldEnd,
  HoldTelemetry,
  ObservedClient,
  ObservedLock,
  Refused,
  StoreCommand,
  TaskProblemCount,
  TaskHistory,
  TaskRun,
} from '../shared/telemetry.js';
import type { ClientMetrics } from './client-metrics.js';
import { metricsOf } from './lock-metrics.js';
import type { LockSeries } from './lock-series.js';
import { AcquireSpan, type HoldSpan, type SpanSource } from './lock-spans.js';
import { SCOPE } from './scope.js';

interface Sinks {
  readonly name: string;
  readonly hasKey: boolean;
  /** Undefined for no spans. */
  readonly tracerProvider: TracerProvider | undefined;
  /** Undefined for no metrics. */
  readonly meterProvider: MeterProvider | undefined;
}

/** Turns what a client reports into metrics and spans. */
export class OpenTelemetryClient implements ClientTelemetry {
  private readonly metrics: ClientMetrics | undefined;
  private readonly spans: SpanSource | undefined;

  constructor(
    private readonly client: ObservedClient,
    { name, hasKey, tracerProvider, meterProvider }: Sinks,
  ) {
    this.spans = tracerProvider && { tracer: tracerProvider.getTracer(SCOPE), client: name, hasKey };
    this.metrics = meterProvider && metricsOf(name, meterProvider);
    this.metrics?.onClientOpened(client);
  }

  expected(lock: ExpectedLock): void {
    const series = this.metrics?.series(lock);
    if (lock.isTask) series?.task().onDefined();
  }

  acquiring(lock: ObservedLock): AcquireTelemetry | undefined {
    if (!this.metrics && !this.spans) return undefined;
    return new Acquisition(
      this.metrics?.series(lock),
      this.spans && new AcquireSpan(this.spans, lock),
      lock.isCandidate === true,
    );
  }

  coalesced(lock: ObservedLock): void {
    this.metrics?.series(lock).onCoalesced();
  }

  renewed(lock: ObservedLock, error: unknown): void {
    this.metrics?.series(lock).onRenewal(error);
  }

  taskDue(run: TaskRun): void {
    this.metrics?.series({ template: run.template, mode: 'lock' }).task().onDue(run);
  }

  taskProblem(problem: TaskProblemCount): void {
    this.metrics?.series({ template: problem.template, mode: 'lock' }).task().onProblem(problem);
  }

  taskRecorded(history: TaskHistory): void {
    this.metrics?.series({ template: history.template, mode: 'lock' }).task().onRecord(history);
  }

  taskRemoved({ template }: Pick<TaskRun, 'template'>): void {
    this.metrics?.onTaskRemoved(template);
  }

  answered(command: StoreCommand): void {
    this.metrics?.onReply(command);
  }

  closed(): void {
    this.metrics?.onClientClosed(this.client);
  }
}

class Acquisition implements AcquireTelemetry {
  private hasWaited = false;

  constructor(
    private readonly series: LockSeries | undefined,
    private readonly span: AcquireSpan | undefined,
    private readonly isCandidate: boolean,
  ) {}

  waiting(): void {
    this.hasWaited = true;
    this.series?.onWaitStart(this.isCandidate);
  }

  acquired(how: Acquired): HoldTelemetry {
    this.series?.onAcquired(how, this.hasWaited, this.isCandidate);
    return new Hold(this.series, this.span?.onAcquired(how));
  }

  refused(how: Refused): void {
    this.series?.onRefused(how, this.hasWaited, this.isCandidate);
    this.span?.onRefused(how);
  }

  dropped(): void {
    if (this.hasWaited) this.series?.onWaitEnd(this.isCandidate);
    this.span?.onDropped();
  }
}

class Hold implements HoldTelemetry {
  readonly trace: string | undefined;
  readonly run: HoldTelemetry['run'];

  constructor(
    private readonly series: LockSeries | undefined,
    private readonly span: HoldSpan | undefined,
  ) {
    this.trace = span?.traceparent;
    this.run = span && ((work) => span.run(work));
  }

  renewalFailed(cause: unknown): void {
    this.span?.onRenewalFailed(cause);
  }

  ended(how: HoldEnd): void {
    this.series?.onHoldEnd(how);
    this.span?.onHoldEnd(how);
  }
}
