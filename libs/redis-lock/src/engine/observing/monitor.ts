import type { LockError } from '../../shared/lock.errors.js';
import type {
  Acquired,
  ClientTelemetry,
  ExpectedLock,
  ObservedLock,
  StoreCommand,
  TaskHistory,
  TaskProblemCount,
  TaskRun,
} from '../../shared/telemetry.js';
import { labelOf, type KeyName } from '../model/key-name.js';
import type { LockSettings } from '../model/settings.js';
import { modeOf } from '../model/shares.js';
import type { TelemetryListeners } from './telemetry-listeners.js';
import { hasCommandSubscribers, hasLockSubscribers } from './diagnostics-channels.js';
import type { TracedLease } from './holder-trace.js';
import { LockCounts, type Counts } from './lock-counts.js';
import type { LongHolds } from './long-holds.js';
import { AcquireReport, type HoldReport, type ReportDeps } from './reports.js';
import type { SlowWaits } from './slow-waits.js';

export interface MonitorDeps extends ReportDeps {
  readonly listeners: TelemetryListeners;
  readonly slowWaits: SlowWaits;
  readonly longHolds: LongHolds;
}

/** A request for a new lock, as opposed to a re-entry. */
export interface ObservedRequest {
  readonly key: KeyName;
  readonly settings: LockSettings;
  /** Who held the lock when the caller began to wait. Undefined if the caller didn't have to wait. */
  readonly waitsFor?: { readonly holder: string | undefined } | undefined;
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
}

/** Counts the lock activity of a client, and reports it to the telemetry. */
export class Monitor {
  readonly counts = new LockCounts();

  constructor(private readonly deps: MonitorDeps) {}

  /** The telemetry for single locks. It includes the diagnostics channels only while they have subscribers. */
  private get telemetry(): ClientTelemetry | undefined {
    const { listeners } = this.deps;
    return hasLockSubscribers() ? listeners.withChannels : listeners.telemetry;
  }

  addTelemetry(telemetry: ClientTelemetry): void {
    this.deps.listeners.add(telemetry);
  }

  /** Reports that a caller requests a lock. Returns undefined if no telemetry is listening. */
  onRequest(key: KeyName, settings: LockSettings): AcquireReport | undefined {
    const { telemetry } = this;
    if (!telemetry || settings.silent) return undefined;
    return AcquireReport.begin(telemetry, toObservedLock(key, settings), this.deps);
  }

  /** Reports an acquisition. Returns the report for the hold, or undefined if no telemetry is listening. */
  onAcquired(request: ObservedRequest, lease: TracedLease, details: Omit<Acquired, 'behind'>): HoldReport | undefined {
    if (request.settings.silent) return undefined;
    const { path, waitedMs } = details;
    this.counts.recordAcquisition(request.key, waitedMs);
    if (path !== 'immediate') {
      const template = labelOf(request.key);
      const counts = this.counts.of(template);
      if (path === 'handed_over') counts.handOvers++;
      this.countContention(request, template, counts, waitedMs, 'acquired');
    }
    return request.report?.onAcquired(details, lease);
  }

  onRefused(request: ObservedRequest, error: LockError, waitedMs: number): void {
    const { key, settings, report = this.onRequest(key, settings) } = request;
    report?.onRefused(error, waitedMs, settings.optional === true);
    const { code } = error;
    if (code !== 'LOCK_TIMEOUT' && code !== 'LOCK_BUSY') return;
    const template = labelOf(key);
    const counts = this.counts.of(template);
    if (code === 'LOCK_BUSY') counts.busy++;
    else counts.timeouts++;
    counts.recordWait(waitedMs);
    this.countContention(request, template, counts, waitedMs, code);
  }

  /** A call has joined the run of another call. */
  onCoalesced(key: KeyName, settings: LockSettings): void {
    this.notify((telemetries) => telemetries.coalesced?.(toObservedLock(key, settings)));
  }

  onLost(key: KeyName): void {
    this.counts.of(labelOf(key)).lost++;
  }

  onHeldLong(key: KeyName, heldMs: number): void {
    this.deps.longHolds.log(key, heldMs);
  }

  onRenewal(key: KeyName, settings: LockSettings, report: HoldReport | undefined, error?: unknown): void {
    if (error === undefined) report?.onRenewed();
    const { telemetry } = this;
    if (telemetry) this.notify(() => telemetry.renewed?.(toObservedLock(key, settings), error));
  }

  /** Announces a locked method of the application. */
  expectLock(lock: ExpectedLock): void {
    this.notify((telemetries) => telemetries.expected?.(lock));
  }

  onTaskDue(run: TaskRun): void {
    this.notify((telemetries) => telemetries.taskDue?.(run));
  }

  onTaskProblem(problem: TaskProblemCount): void {
    this.notify((telemetries) => telemetries.taskProblem?.(problem));
  }

  onTaskRecorded(history: TaskHistory): void {
    this.notify((telemetries) => telemetries.taskRecorded?.(history));
  }

  onCommand(command: StoreCommand): void {
    const { listeners } = this.deps;
    const telemetry = hasCommandSubscribers() ? listeners.withChannels : listeners.telemetry;
    try {
      const result: unknown = telemetry?.answered?.(command);
      if (result instanceof Promise) result.catch(this.deps.onError);
    } catch (error) {
      this.deps.onError(error);
    }
  }

  close(): void {
    this.notify((telemetries) => telemetries.closed?.());
  }

  /** Counts a caller that found the lock taken, and logs a slow wait. */
  private countContention(
    { key, settings, waitsFor }: ObservedRequest,
    template: string,
    counts: Counts,
    waitedMs: number,
    outcome: string,
  ): void {
    counts.contentions++;
    this.counts.recordKeyWait(key.text, waitedMs);
    const { slowWaits } = this.deps;
    // Some callers are expected to wait indefinitely, such as the candidates in an election.
    if (settings.internal || settings.expectsToWait || !slowWaits.isSlow(waitedMs)) return;
    slowWaits.log({ key: key.text, template, waitedMs, outcome, holder: waitsFor?.holder });
  }

  private notify(call: (telemetries: ClientTelemetry) => void): void {
    try {
      call(this.deps.listeners.withChannels);
    } catch (error) {
      this.deps.onError(error);
    }
  }
}

function toObservedLock(key: KeyName, { share }: LockSettings): ObservedLock {
  return { key: key.text, template: labelOf(key), mode: modeOf(share) };
}
