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

// Every lock passes here while there is telemetry, so there are no closures and no lists.

/** What reports need from the client. */
export interface ReportDeps {
  readonly traces: HolderTraces;
  /** Logs what a telemetry threw. It must not reach the lock. */
  readonly complain: (error: unknown) => void;
}

/** A method may be async, although nobody waits for it. */
function catchRejection(result: unknown, { complain }: ReportDeps): void {
  if (result instanceof Promise) result.catch(complain);
}

function attempt<T>(work: () => T): { readonly value: T } | { readonly error: unknown } {
  try {
    return { value: work() };
  } catch (error) {
    return { error };
  }
}

/** What the telemetry hears about one caller that asks for a lock. */
export class AcquireReport {
  /** The token of the holder that the caller found at first, or 0 if that isn't known. */
  private foundToken: number | undefined;

  private constructor(
    private readonly key: string,
    private readonly telemetry: AcquireTelemetry,
    private readonly deps: ReportDeps,
  ) {}

  /** Returns undefined if the telemetry doesn't want to know. */
  static begin(telemetry: ClientTelemetry, lock: ObservedLock, deps: ReportDeps): AcquireReport | undefined {
    try {
      const acquiring = telemetry.acquiring?.(lock);
      return acquiring && new AcquireReport(lock.key, acquiring, deps);
    } catch (error) {
      deps.complain(error);
      return undefined;
    }
  }

  onWaiting(holderToken: number): void {
    this.foundToken = holderToken;
    try {
      catchRejection(this.telemetry.waiting?.(), this.deps);
    } catch (error) {
      this.deps.complain(error);
    }
  }

  onAcquired(how: Omit<Acquired, 'behind'>, lease: TracedLease): HoldReport | undefined {
    try {
      const { path, waitedMs, fencingToken } = how;
      const event = this.hasHolder(waitedMs)
        ? this.withHolder(how)
        : { path, waitedMs, fencingToken, behind: undefined };
      const holding = this.telemetry.acquired?.(event);
      return holding && new HoldReport(holding, lease, this.deps);
    } catch (error) {
      this.deps.complain(error);
      return undefined;
    }
  }

  onRefused(error: LockError, waitedMs: number, isExpected: boolean): void {
    try {
      const how = { error, waitedMs, isExpected };
      const event = this.hasHolder(waitedMs) ? this.withHolder(how) : { ...how, behind: undefined };
      catchRejection(this.telemetry.refused?.(event), this.deps);
    } catch (failure) {
      this.deps.complain(failure);
    }
  }

  onDropped(): void {
    try {
      catchRejection(this.telemetry.dropped?.(), this.deps);
    } catch (error) {
      this.deps.complain(error);
    }
  }

  /** Only a holder that had the lock for a while has left a trace. */
  private hasHolder(waitedMs: number): boolean {
    return this.foundToken !== undefined && waitedMs >= STORE_TRACE_AFTER_MS;
  }

  /** Adds who the caller waited for. The store is asked for it only if the telemetry wants to know. */
  private withHolder<How extends object>(how: How): How & Pick<Acquired, 'behind'> {
    const { foundToken = 0, key } = this;
    const { traces } = this.deps;
    let found: Promise<string | undefined> | undefined;
    return {
      ...how,
      get behind() {
        return (found ??= traces.find(key, foundToken));
      },
    };
  }
}

/** What the telemetry hears about one hold. */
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

  /** Whatever the telemetry does, and whenever, the work runs once, and its result or error reaches the caller. */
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
      // If it isn't the work's own promise, nobody else would handle its rejection.
      if (result instanceof Promise && !(outcome && 'value' in outcome && outcome.value === result)) {
        result.catch(() => undefined);
      }
    } catch (error) {
      this.deps.complain(error);
    }
    outcome ??= attempt(work);
    if ('error' in outcome) throw outcome.error;
    return outcome.value;
  }

  onRenewed(): void {
    this.trace?.onRenewed();
  }

  onRenewalFailed(cause: unknown): void {
    try {
      catchRejection(this.telemetry.renewalFailed?.(cause), this.deps);
    } catch (error) {
      this.deps.complain(error);
    }
  }

  onEnded(how: HoldEnd): void {
    this.trace?.onEnded();
    try {
      catchRejection(this.telemetry.ended?.(how), this.deps);
    } catch (error) {
      this.deps.complain(error);
    }
  }
}
