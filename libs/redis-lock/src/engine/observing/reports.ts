import type { LockError } from '../../shared/lock.errors.js';
import type {
  Acquired,
  AcquireTelemetry,
  ClientTelemetry,
  HoldEnd,
  HoldTelemetry,
  ObservedLock,
} from '../../shared/telemetry.js';
import { STORE_TRACE_AFTER_MS, type HolderTrace, type HolderTraces, type TracedLease } from './holder-trace.js';
import { catchRejection } from '../../shared/catch-rejection.js';

// With telemetry, every lock passes through this file, so it avoids closures and arrays.

/** What reports need from the client. */
export interface ReportDeps {
  readonly traces: HolderTraces;
  /** Logs an error that a telemetry threw. Such an error must not affect the lock. */
  readonly onError: (error: unknown) => void;
}

/** Calls a telemetry method. It may be async although it isn't awaited, so its rejection must be handled too. */
export function callSafely<Name extends string, Event>(
  telemetry: { [Method in NoInfer<Name>]?: (event: NoInfer<Event>) => unknown },
  name: Name,
  event: Event,
  { onError }: ReportDeps,
): void {
  try {
    catchRejection(telemetry[name]?.(event), onError);
  } catch (error) {
    onError(error);
  }
}

function attempt<T>(work: () => T): { readonly value: T } | { readonly error: unknown } {
  try {
    return { value: work() };
  } catch (error) {
    return { error };
  }
}

/** Reports one request for a lock to the telemetry. */
export class AcquireReport {
  /** The token of the holder that the caller first found, or 0 if that isn't known. */
  private foundToken: number | undefined;

  private constructor(
    private readonly lock: ObservedLock,
    private readonly telemetry: AcquireTelemetry,
    private readonly deps: ReportDeps,
  ) {}

  /** Returns undefined if the telemetry ignores this request. */
  static begin(telemetry: ClientTelemetry, lock: ObservedLock, deps: ReportDeps): AcquireReport | undefined {
    try {
      const acquiring = catchRejection(telemetry.acquiring?.(lock), deps.onError);
      return acquiring && new AcquireReport(lock, acquiring, deps);
    } catch (error) {
      deps.onError(error);
      return undefined;
    }
  }

  onWaiting(holderToken: number): void {
    this.foundToken = holderToken;
    callSafely(this.telemetry, 'waiting', undefined, this.deps);
  }

  onAcquired(details: Omit<Acquired, 'behind'>, lease: TracedLease): HoldReport | undefined {
    try {
      const { path, waitedMs, fencingToken } = details;
      const event = this.hasHolder(waitedMs)
        ? this.withHolder(details)
        : { path, waitedMs, fencingToken, behind: undefined };
      const holding = catchRejection(this.telemetry.acquired?.(event), this.deps.onError);
      return holding && new HoldReport(holding, lease, this.deps);
    } catch (error) {
      this.deps.onError(error);
      return undefined;
    }
  }

  onRefused(error: LockError, waitedMs: number, isExpected: boolean): void {
    const details = { error, waitedMs, isExpected };
    const event = this.hasHolder(waitedMs) ? this.withHolder(details) : { ...details, behind: undefined };
    callSafely(this.telemetry, 'refused', event, this.deps);
  }

  onDropped(): void {
    callSafely(this.telemetry, 'dropped', undefined, this.deps);
  }

  /** Only a holder that had the lock for a while has left a trace. */
  private hasHolder(waitedMs: number): boolean {
    return this.foundToken !== undefined && waitedMs >= STORE_TRACE_AFTER_MS;
  }

  /**
   * Adds `behind`, the trace of the holder that the caller waited for. It's only read from the store if the telemetry
   * uses it.
   */
  private withHolder<How extends Pick<Acquired, 'waitedMs'>>(details: How): How & Pick<Acquired, 'behind'> {
    const { foundToken = 0, lock } = this;
    const { traces } = this.deps;
    let found: Promise<string | undefined> | undefined;
    return {
      ...details,
      get behind() {
        return (found ??= traces.find(lock.key, foundToken, lock.mode === 'lock' ? 0 : details.waitedMs));
      },
    };
  }
}

/** Reports one hold to the telemetry. */
export class HoldReport {
  private readonly trace: HolderTrace | undefined;

  constructor(
    private readonly telemetry: HoldTelemetry,
    lease: TracedLease,
    private readonly deps: ReportDeps,
  ) {
    const { trace } = telemetry;
    this.trace = trace === undefined ? undefined : deps.traces.start(lease, trace);
  }

  /** Runs the work exactly once, and passes on its result or error, however the telemetry behaves. */
  run<T>(work: () => T): T {
    const { telemetry } = this;
    if (!telemetry.run) return work();
    let outcome: { readonly value: T } | { readonly error: unknown } | undefined;
    const once = (): T | undefined => {
      outcome ??= attempt(work);
      return 'value' in outcome ? outcome.value : undefined;
    };
    try {
      const result = telemetry.run(once);
      // Unless this is the work's own promise, nothing else would handle its rejection.
      if (!(outcome && 'value' in outcome && outcome.value === result)) catchRejection(result);
    } catch (error) {
      this.deps.onError(error);
    }
    outcome ??= attempt(work);
    if ('error' in outcome) throw outcome.error;
    return outcome.value;
  }

  onRenewed(): void {
    this.trace?.onRenewed();
  }

  onRenewalFailed(cause: unknown): void {
    callSafely(this.telemetry, 'renewalFailed', cause, this.deps);
  }

  onEnded(details: HoldEnd): void {
    this.trace?.onEnded();
    callSafely(this.telemetry, 'ended', details, this.deps);
  }
}
