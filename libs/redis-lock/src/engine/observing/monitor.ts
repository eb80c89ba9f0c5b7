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
  readonly audience: TelemetryListeners;
  readonly slowWaits: SlowWaits;
  readonly longHolds: LongHolds;
}

/** One caller that asked for a lock of its own. */
export interface ObservedRequest {
  readonly key: KeyName;
  readonly settings: LockSettings;
  /** Who had the lock when the caller began to wait. Undefined if it didn't. */
  readonly waitsFor?: { readonly holder: string | undefined } | undefined;
  readonly report?: AcquireReport | undefined;
}

/** A caller that holds a lock, or waits for one. */
export interface ObservedCaller {
  readonly key: string;
  readonly template: string;
  /** How long it has waited, in ms; undefined if it holds the lock. */
  readonly waitedMs: number | undefined;
  /** Whether it's a candidate of an election, which waits for as long as there is a leader. */
  readonly isCandidate?: boolean;
}

/** Counts what the locks of a client do, and reports it to whoever listens. */
export class Monitor {
  readonly counts = new LockCounts();

  constructor(private readonly deps: MonitorDeps) {}

  /** Whoever wants to hear about single locks. The channels are left out until somebody subscribes. */
  private get telemetry(): ClientTelemetry | undefined {
    const { audience } = this.deps;
    return hasLockSubscribers() ? audience.withChannels : audience.telemetry;
  }

  /** From now on, another telemetry hears about the locks too. */
  addTelemetry(telemetry: ClientTelemetry): void {
    this.deps.audience.add(telemetry);
  }

  /** A caller asks for a lock. Returns undefined if nobody wants to hear about it. */
  onRequest(key: KeyName, settings: LockSettings): AcquireReport | undefined {
    const { telemetry } = this;
    if (!telemetry || settings.silent) return undefined;
    return AcquireReport.begin(telemetry, toObservedLock(key, settings), this.deps);
  }

  /** Returns what hears about the hold; undefined if nobody wants to. */
  onAcquired(request: ObservedRequest, lease: TracedLease, how: Omit<Acquired, 'behind'>): HoldReport | undefined {
    if (request.settings.silent) return undefined;
    const { path, waitedMs } = how;
    this.counts.recordAcquisition(request.key, waitedMs);
    if (path !== 'immediate') {
      const template = labelOf(request.key);
      const counts = this.counts.of(template);
      if (path === 'handed_over') counts.handOvers++;
      this.countContention(request, template, counts, waitedMs, 'acquired');
    }
    return request.report?.onAcquired(how, lease);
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

  /** The application has a locked method. */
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
    const { audience } = this.deps;
    const telemetry = hasCommandSubscribers() ? audience.withChannels : audience.telemetry;
    try {
      const result: unknown = telemetry?.answered?.(command);
      if (result instanceof Promise) result.catch(this.deps.complain);
    } catch (error) {
      this.deps.complain(error);
    }
  }

  close(): void {
    this.notify((telemetries) => telemetries.closed?.());
  }

  /** A caller found the lock taken. */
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
    // Candidates of an election, for example, wait for as long as it takes.
    if (settings.internal || settings.expectsToWait || !slowWaits.isSlow(waitedMs)) return;
    slowWaits.log({ key: key.text, template, waitedMs, outcome, holder: waitsFor?.holder });
  }

  private notify(call: (telemetries: ClientTelemetry) => void): void {
    try {
      call(this.deps.audience.withChannels);
    } catch (error) {
      this.deps.complain(error);
    }
  }
}

function toObservedLock(key: KeyName, { share }: LockSettings): ObservedLock {
  return { key: key.text, template: labelOf(key), mode: modeOf(share) };
}
