import { inspect } from 'node:util';
import type { LockError } from '../../shared/lock.errors.js';
import type {
  Acquired,
  ClientTelemetry,
  ObservedLock,
  StoreCommand,
  LockTelemetry,
  ObservedClient,
} from '../../shared/telemetry.js';
import { labelOf, type KeyName } from '../model/key-name.js';
import type { LockSettings, ClientSettings } from '../model/settings.js';
import { modeOf } from '../model/shares.js';
import { hasCommandSubscribers, hasLockSubscribers } from './diagnostics-channels.js';
import { HolderTraces, type TracedLease } from './holder-trace.js';
import { LockCounts, type Counts } from './lock-counts.js';
import { logLongHold } from './long-holds.js';
import { AcquireReport, callSafely, type HoldReport, type ReportDeps } from './reports.js';
import { SlowWaits, type Waiter } from './slow-waits.js';
import type { LockStore } from '../../store/lock-store.js';
import type { Deadlines } from '../../shared/deadlines.js';
import { hideContents } from '../../shared/hidden-field.js';
import type { Warnings } from '../../shared/warnings.js';
import { TelemetryListeners } from './telemetry-listeners.js';
import { ThrottledLog } from './throttled-log.js';
import { createDebugLog } from './debug-log.js';
import { catchRejection } from '../../shared/catch-rejection.js';
import { applies } from '../model/purposes.js';

/** The telemetry options of a client. */
export interface Observers {
  /** The name of the client; see {@link ObservedClient}. */
  readonly name: string;
  readonly telemetry: LockTelemetry | undefined;
}

interface MonitorDeps {
  readonly store: LockStore;
  readonly deadlines: Deadlines;
  readonly settings: ClientSettings;
  readonly warnings: Warnings;
  /** The methods of the client that telemetry may call. */
  readonly client: Omit<ObservedClient, 'name'>;
}

/** A request for a new lock, as opposed to a re-entry. */
export interface ObservedRequest extends Waiter {
  readonly report?: AcquireReport | undefined;
}

/** A caller that holds a lock, or waits for one. */
export interface ObservedCaller {
  readonly key: string;
  readonly template: string;
  /** How long the caller has waited, in ms; undefined if it holds the lock. */
  readonly waitedMs: number | undefined;
  /** Whether the caller is a candidate in an election, which waits for as long as there is a leader. */
  readonly isCandidate?: boolean;
  /** How many permits it waits for; undefined for a plain lock. */
  readonly permits?: number | undefined;
  /** The member under which a fair caller waits in the store's queue. Other callers have none of their own. */
  readonly queuedAs?: string | undefined;
  /** The member under which it reads, with the readers that it has entered with; undefined unless it holds a read lock. */
  readonly readsAs?: string | undefined;
}

/** Counts the lock activity of a client, and reports it to the telemetry. */
export class Monitor {
  readonly counts = new LockCounts();
  private readonly listeners: TelemetryListeners;
  private readonly deps: ReportDeps;
  private readonly slowWaits: SlowWaits;
  private readonly longHolds: ThrottledLog;

  constructor({ name, telemetry }: Observers, { store, deadlines, settings, warnings, client }: MonitorDeps) {
    const onError = (error: unknown): void =>
      warnings.warn('LISTENER_FAILED', `Lock telemetry threw: ${inspect(error)}`, { once: 'telemetry' });
    const listeners = new TelemetryListeners(name, onError);
    if (settings.debug) listeners.add(createDebugLog(warnings));
    if (telemetry) {
      const [problems, renewalLag] = [() => client.problems(), () => client.renewalLag()];
      listeners.add(catchRejection(telemetry.observe({ name, problems, renewalLag }), onError));
    }
    this.listeners = listeners;
    this.deps = { traces: new HolderTraces(store, deadlines), onError };
    // With telemetry, every handle leads to it.
    hideContents(this.deps.traces);
    this.slowWaits = new SlowWaits(warnings, settings.slowWaitMs);
    this.longHolds = new ThrottledLog(warnings, 'LONG_HOLD');
    const observing: unknown = store.observe?.({
      get isWanted() {
        return listeners.wantsCommands || hasCommandSubscribers();
      },
      answered: (command) => this.onCommand(command),
    });
    catchRejection(observing, onError);
  }

  /** The telemetry for single locks. It includes the diagnostics channels only while they have subscribers. */
  private get telemetry(): ClientTelemetry | undefined {
    return hasLockSubscribers() ? this.listeners.withChannels : this.listeners.telemetry;
  }

  addTelemetry(telemetry: ClientTelemetry): void {
    this.listeners.add(telemetry);
  }

  /** Reports that a caller requests a lock. Returns undefined if no telemetry is listening. */
  onRequest(key: KeyName, settings: LockSettings): AcquireReport | undefined {
    const { telemetry } = this;
    if (!telemetry || !applies('emitsEvents', settings)) return undefined;
    return AcquireReport.begin(telemetry, toObservedLock(key, settings), this.deps);
  }

  /** Reports an acquisition. Returns the report for the hold, or undefined if no telemetry is listening. */
  onAcquired(request: ObservedRequest, lease: TracedLease, details: Omit<Acquired, 'behind'>): HoldReport | undefined {
    if (!applies('emitsEvents', request.settings)) return undefined;
    const { path, waitedMs } = details;
    this.counts.recordAcquisition(request.key, applies('standsBy', request.settings) ? 0 : waitedMs);
    if (path !== 'immediate') {
      const counts = this.counts.of(labelOf(request.key));
      if (path === 'handed_over') counts.handOvers++;
      if (request.waitsFor) this.countContention(request, counts, waitedMs);
    }
    return request.report?.onAcquired(details, lease);
  }

  onRefused(request: ObservedRequest, error: LockError, waitedMs: number): void {
    const { key, settings, report = this.onRequest(key, settings) } = request;
    report?.onRefused(error, waitedMs, settings.optional === true);
    const { code } = error;
    if (code !== 'LOCK_TIMEOUT' && code !== 'LOCK_BUSY') return;
    const counts = this.counts.of(labelOf(key));
    if (code === 'LOCK_BUSY') counts.busy++;
    else counts.timeouts++;
    counts.recordWait(waitedMs);
    this.countContention(request, counts, waitedMs, error);
  }

  /** A call has joined the run of another call. */
  onCoalesced(key: KeyName, settings: LockSettings): void {
    this.notify((telemetry) => telemetry.coalesced?.(toObservedLock(key, settings)));
  }

  onLost(key: KeyName): void {
    this.counts.of(labelOf(key)).lost++;
  }

  onHeldLong(key: KeyName, settings: LockSettings, heldMs: number): void {
    logLongHold(this.longHolds, key, heldMs, settings.renew !== false);
  }

  onRenewal(key: KeyName, settings: LockSettings, error?: unknown): void {
    const { telemetry } = this;
    if (telemetry) this.notify(() => telemetry.renewed?.(toObservedLock(key, settings), error));
  }

  private onCommand(command: StoreCommand): void {
    const telemetry = hasCommandSubscribers() ? this.listeners.withChannels : this.listeners.telemetry;
    if (telemetry) callSafely(telemetry, 'answered', command, this.deps);
  }

  /** Passes an event to all telemetries, which can't fail the caller. */
  notify(call: (telemetry: ClientTelemetry) => unknown): void {
    try {
      catchRejection(call(this.listeners.withChannels), this.deps.onError);
    } catch (error) {
      this.deps.onError(error);
    }
  }

  close(): void {
    this.notify((telemetry) => telemetry.closed?.());
  }

  /** Counts a caller that found the lock taken, and logs a slow wait. */
  private countContention(request: ObservedRequest, counts: Counts, waitedMs: number, error?: LockError): void {
    counts.contentions++;
    if (!applies('standsBy', request.settings)) this.counts.recordKeyWait(request.key.text, waitedMs);
    this.slowWaits.onWaited(request, waitedMs, error);
  }
}

function toObservedLock(key: KeyName, settings: LockSettings): ObservedLock {
  const lock: ObservedLock = { key: key.text, template: labelOf(key), mode: modeOf(settings.share) };
  return applies('standsBy', settings) ? { ...lock, isCandidate: true } : lock;
}
