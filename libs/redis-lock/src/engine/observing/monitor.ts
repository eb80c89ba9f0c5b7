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
import type { Audience } from './audience.js';
import { areCommandsHeard, areLocksHeard } from './channels.js';
import type { TracedLease } from './holder-trace.js';
import { LockCounts, type Counts } from './lock-counts.js';
import type { LongHolds } from './long-holds.js';
import { AcquireReport, type HoldReport, type ReportDeps } from './reports.js';
import type { SlowWaits } from './slow-waits.js';

export interface MonitorDeps extends ReportDeps {
  readonly audience: Audience;
  readonly slowWaits: SlowWaits;
  readonly longHolds: LongHolds;
}

/** One caller that asked for a lock of its own. */
export interface Asked {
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
    return areLocksHeard() ? audience.everybody : audience.telemetry;
  }

  /** From now on, another telemetry hears about the locks too. */
  join(telemetry: ClientTelemetry): void {
    this.deps.audience.join(telemetry);
  }

  /** A caller asks for a lock. Returns undefined if nobody wants to hear about it. */
  asks(key: KeyName, settings: LockSettings): AcquireReport | undefined {
    const { telemetry } = this;
    if (!telemetry || settings.silent) return undefined;
    return AcquireReport.begin(telemetry, observed(key, settings), this.deps);
  }

  /** Returns what hears about the hold; undefined if nobody wants to. */
  acquired(asked: Asked, lease: TracedLease, how: Omit<Acquired, 'behind'>): HoldReport | undefined {
    if (asked.settings.silent) return undefined;
    const { path, waitedMs } = how;
    this.counts.acquired(asked.key, waitedMs);
    if (path !== 'immediate') {
      const template = labelOf(asked.key);
      const counts = this.counts.of(template);
      if (path === 'handed_over') counts.handOvers++;
      this.waited(asked, template, counts, waitedMs, 'acquired');
    }
    return asked.report?.acquired(how, lease);
  }

  refused(asked: Asked, error: LockError, waitedMs: number): void {
    const { key, settings, report = this.asks(key, settings) } = asked;
    report?.refused(error, waitedMs, settings.optional === true);
    const { code } = error;
    if (code !== 'LOCK_TIMEOUT' && code !== 'LOCK_BUSY') return;
    const template = labelOf(key);
    const counts = this.counts.of(template);
    if (code === 'LOCK_BUSY') counts.busy++;
    else counts.timeouts++;
    counts.waited(waitedMs);
    this.waited(asked, template, counts, waitedMs, code);
  }

  /** A call has joined the run of another call. */
  coalesced(key: KeyName, settings: LockSettings): void {
    this.tell((everybody) => everybody.coalesced?.(observed(key, settings)));
  }

  lost(key: KeyName): void {
    this.counts.of(labelOf(key)).lost++;
  }

  heldLong(key: KeyName, heldMs: number): void {
    this.deps.longHolds.log(key, heldMs);
  }

  renewed(key: KeyName, settings: LockSettings, report: HoldReport | undefined, error?: unknown): void {
    if (error === undefined) report?.renewed();
    const { telemetry } = this;
    if (telemetry) this.tell(() => telemetry.renewed?.(observed(key, settings), error));
  }

  /** The application has a locked method. */
  expect(lock: ExpectedLock): void {
    this.tell((everybody) => everybody.expected?.(lock));
  }

  taskDue(run: TaskRun): void {
    this.tell((everybody) => everybody.taskDue?.(run));
  }

  taskProblem(problem: TaskProblemCount): void {
    this.tell((everybody) => everybody.taskProblem?.(problem));
  }

  taskRecorded(history: TaskHistory): void {
    this.tell((everybody) => everybody.taskRecorded?.(history));
  }

  answered(command: StoreCommand): void {
    const { audience } = this.deps;
    const telemetry = areCommandsHeard() ? audience.everybody : audience.telemetry;
    try {
      const answer: unknown = telemetry?.answered?.(command);
      if (answer instanceof Promise) answer.catch(this.deps.complain);
    } catch (error) {
      this.deps.complain(error);
    }
  }

  close(): void {
    this.tell((everybody) => everybody.closed?.());
  }

  /** A caller found the lock taken. */
  private waited(
    { key, settings, waitsFor }: Asked,
    template: string,
    counts: Counts,
    waitedMs: number,
    outcome: string,
  ): void {
    counts.contentions++;
    this.counts.waitedFor(key.text, waitedMs);
    const { slowWaits } = this.deps;
    // Candidates of an election, for example, wait for as long as it takes.
    if (settings.internal || settings.expectsToWait || !slowWaits.isSlow(waitedMs)) return;
    slowWaits.log({ key: key.text, template, waitedMs, outcome, holder: waitsFor?.holder });
  }

  private tell(what: (everybody: ClientTelemetry) => void): void {
    try {
      what(this.deps.audience.everybody);
    } catch (error) {
      this.deps.complain(error);
    }
  }
}

function observed(key: KeyName, { share }: LockSettings): ObservedLock {
  return { key: key.text, template: labelOf(key), mode: modeOf(share) };
}
