import type { Attributes, BatchObservableResult } from '@opentelemetry/api';
import { LOSS_MESSAGES } from '../shared/loss-reasons.js';
import type { Acquired, HoldEnd, Refused } from '../shared/telemetry.js';
import type { LockMode } from '../shared/lock-members.js';
import { errorType } from './error-type.js';
import type { Instruments } from './instruments.js';
import { Count, Durations, SeriesMap } from './series.js';
import { TaskSeries } from './task-series.js';

const none = (): Attributes => ({});
const byPath = (path: string): Attributes => ({ path });
const byError = (code: string): Attributes => ({ 'error.type': code });
const byReason = (reason: string): Attributes => ({ reason });
const byOutcome = (outcome: string): Attributes =>
  outcome === 'lost' ? { outcome, 'error.type': 'LOCK_LOST' } : { outcome };

/** The metrics of the locks of one template, mode and client. */
export class LockSeries {
  private readonly held: Count;
  private readonly waiting: Count;
  private readonly contentions: Count;
  private readonly handOvers: Count;
  private readonly coalescedCalls: Count;
  private readonly losses: SeriesMap<Count>;
  private readonly renewals: SeriesMap<Count>;
  private readonly acquisitions: SeriesMap<Durations>;
  private readonly candidacies: SeriesMap<Durations>;
  private readonly holds: SeriesMap<Durations>;
  private readonly attributes: Attributes;
  private candidates: Count | undefined;
  private taskSeries: TaskSeries | undefined;

  constructor(
    private readonly instruments: Instruments,
    client: string,
    template: string,
    mode: LockMode,
  ) {
    const attributes = { template, mode, client };
    this.attributes = attributes;
    this.held = new Count(instruments.holdCount, attributes);
    this.waiting = new Count(instruments.waiterCount, attributes);
    this.contentions = new Count(instruments.contentions, attributes);
    this.handOvers = new Count(instruments.handOvers, attributes);
    this.coalescedCalls = new Count(instruments.coalesced, attributes);
    this.losses = new SeriesMap(attributes, (own) => new Count(instruments.lost, own));
    this.renewals = new SeriesMap(attributes, (own) => new Count(instruments.renewals, own));
    this.acquisitions = new SeriesMap(attributes, (own) => new Durations(instruments.acquireDuration, own));
    this.candidacies = new SeriesMap(
      { ...attributes, candidate: true },
      (own) => new Durations(instruments.acquireDuration, own),
    );
    this.holds = new SeriesMap(attributes, (own) => new Durations(instruments.holdDuration, own));
    // Alerts on an increase need the 0 before it.
    for (const reason of Object.keys(LOSS_MESSAGES)) this.losses.of(reason, byReason);
    this.renewals.of('', none);
  }

  onWaitStart(isCandidate: boolean): void {
    this.waiters(isCandidate).value++;
    this.contentions.value++;
  }

  onWaitEnd(isCandidate: boolean): void {
    this.waiters(isCandidate).value--;
  }

  private waiters(isCandidate: boolean): Count {
    if (!isCandidate) return this.waiting;
    return (this.candidates ??= new Count(this.instruments.waiterCount, { ...this.attributes, candidate: true }));
  }

  onAcquired({ path, waitedMs }: Acquired, hasWaited: boolean, isCandidate: boolean): void {
    if (hasWaited) this.onWaitEnd(isCandidate);
    if (path === 'handed_over') this.handOvers.value++;
    this.held.value++;
    (isCandidate ? this.candidacies : this.acquisitions).of(path, byPath).record(waitedMs);
  }

  onRefused({ error, waitedMs }: Refused, hasWaited: boolean, isCandidate: boolean): void {
    if (hasWaited) this.onWaitEnd(isCandidate);
    else if (error.code === 'LOCK_BUSY') this.contentions.value++;
    (isCandidate ? this.candidacies : this.acquisitions).of(error.code, byError).record(waitedMs);
  }

  onCoalesced(): void {
    this.coalescedCalls.value++;
  }

  onHoldEnd({ outcome, heldMs, loss }: HoldEnd): void {
    this.held.value--;
    if (loss) this.losses.of(loss.reason, byReason).value++;
    this.holds.of(outcome, byOutcome).record(heldMs);
  }

  onRenewal(error: unknown): void {
    const renewals = error === undefined ? this.renewals.of('', none) : this.renewals.of(errorType(error), byError);
    renewals.value++;
  }

  /** The series of the scheduled task that has this lock. They exist from the first call on. */
  task(): TaskSeries {
    return (this.taskSeries ??= new TaskSeries(this.instruments, this.attributes));
  }

  /** Reports everything that was counted. */
  observe(result: BatchObservableResult): void {
    for (const each of [this.held, this.waiting, this.contentions, this.handOvers, this.coalescedCalls])
      each.observe(result);
    this.candidates?.observe(result);
    this.taskSeries?.observe(result);
    for (const each of [this.losses, this.renewals]) {
      for (const count of each.values()) count.observe(result);
    }
  }
}
