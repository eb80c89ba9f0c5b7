import type { Moment } from '../../shared/clock.js';
import type { LockUnavailableError } from '../../shared/lock.errors.js';
import { time } from '../../shared/time.js';
import type { HeldReply, Share } from '../../store/lock-store.js';
import { canShareLease } from '../holding/hand-over.js';
import { LeaseGroup, type Hold, type Lease } from '../holding/hold.js';
import { isQueuing, type LockSettings } from '../model/settings.js';
import { isReader } from '../model/shares.js';
import type { Contender, ContenderDeps } from './contender.js';
import { dedicatedRequestOf, needsDedicatedContender } from './dedicated-contender.js';
import { KeyQueue } from './key-queue.js';
import type { LockRequest } from './request.js';
import { UndecidedCallers } from './undecided-callers.js';

/** How many contenders send attempts in parallel while nothing is known about the lock. */
const INITIAL_CONCURRENCY = 8;

/** The upper limit of that number. Each reply, and each caller that leaves, iterates over all contenders. */
const MAX_CONCURRENCY = 256;

/** The permit queues of a client. A key has one for each number of permits that its callers want. */
export interface PermitQueues {
  permitQueuesOf(key: string): readonly PermitQueue[];
  /** Called when no caller of a queue holds or wants permits any more. */
  forget(queue: PermitQueue): void;
}

/**
 * The queue of the callers that want the same number of permits of a semaphore or a read/write lock. Several contenders
 * send attempts while the store keeps admitting them, and only one once the lock is full. Readers need only one
 * contender: all waiting readers enter with it.
 */
export class PermitQueue extends KeyQueue {
  readonly exclusive = undefined;
  private readonly undecided = new UndecidedCallers(this);
  private concurrency = INITIAL_CONCURRENCY;
  private leases = 0;
  private lastLease: Lease | undefined;
  /** When the head of the queue last got a lease from the store, in ms of the monotonic clock. */
  private servedAt = -Infinity;
  /**
   * A caller that gets its permits from a local holder no longer needs the acquire command that we sent for it. But a
   * caller in a loop asks again at once, so we keep that command until the end of this turn of the event loop, for the
   * next caller with the same limit. This is that limit; undefined while no command is kept.
   */
  private sparedLimit: number | undefined;

  /** @param wanted the share of the first caller. Later ones may have another limit. */
  constructor(
    key: string,
    deps: ContenderDeps,
    readonly wanted: Share,
    private readonly queues: PermitQueues,
  ) {
    super(key, deps);
  }

  get isBusy(): boolean {
    return false;
  }

  /** Other processes hold permits too, so there may be room until the store has said that there is none. */
  get mayHaveRoom(): boolean {
    const { oldest } = this;
    return !oldest?.isWaiting || oldest.heldReply === undefined;
  }

  get newest(): Lease | undefined {
    return this.isHeld ? this.lastLease : undefined;
  }

  protected get isHeld(): boolean {
    return this.leases > 0;
  }

  private get share(): Share {
    return this.requests.first?.settings.share ?? this.wanted;
  }

  protected get maxContenders(): number {
    const { share } = this;
    if (isReader(share)) return 1;
    return Math.max(1, Math.min(this.concurrency, Math.floor(share.limit / share.permits) - this.leases));
  }

  keepsWaiting({ settings, started }: LockRequest): boolean {
    const { permits, limit } = settings.share ?? this.wanted;
    return (this.leases + 1) * permits > limit || this.servedAt > started.monotonic;
  }

  shareOf(contender: Contender): Share {
    return dedicatedRequestOf(contender)?.settings.share ?? this.share;
  }

  protected override place(request: LockRequest, at: Moment): void {
    const { settings } = request;
    if (needsDedicatedContender(settings) || settings.share?.limit !== this.sparedLimit) this.cancelSpared();
    if (this.mayHaveRoom || !isQueuing(settings)) this.undecided.add(request);
    else request.markWaiting(this.oldest?.heldReply?.holder);
    super.place(request, at);
  }

  override onAcquired(contender: Contender, lease: Lease, at: Moment): void {
    super.onAcquired(contender, lease, at);
    // Callers have arrived while this lease was being confirmed, and the other contenders already wait in the store. So
    // no reply is under way that would tell the new callers whether there is room, unless we poll.
    if (!this.undecided.isEmpty && !this.mayHaveRoom) this.polling.poll();
  }

  protected admit(contender: Contender, lease: Lease, at: Moment): void {
    this.addLease(lease);
    // The first attempt has succeeded, so there may be room for more contenders.
    if (!contender.lastOutcome)
      this.concurrency = Math.min(MAX_CONCURRENCY, Math.max(INITIAL_CONCURRENCY, this.concurrency + 1));
    const bypassing = this.bypassingRequestOf(contender);
    if (bypassing) return bypassing.outcome?.onGranted(lease, lease.token, at);
    this.servedAt = at.monotonic;
    const first = this.serveFirst(contender, lease, at);
    if (first && lease.share && isReader(lease.share)) this.admitReaders(lease, first.settings, at);
  }

  /** Admits the readers that wait behind a reader that has just acquired the lock. They share its lease. */
  private admitReaders(lease: Lease, first: LockSettings, at: Moment): void {
    const { requests } = this;
    const group = new LeaseGroup(lease);
    for (let next = requests.first; next && canShareLease(lease, first, next.settings); next = requests.first) {
      const joined = group.add(at);
      this.addLease(joined.lease);
      next.listEntry?.remove();
      next.outcome?.onGranted(joined.lease, joined.token, at);
    }
  }

  private addLease(lease: Lease): void {
    this.leases++;
    this.lastLease = lease;
  }

  protected markWaiting(contender: Contender, reply: HeldReply): void {
    this.undecided.onHeld(contender, reply);
  }

  override onQueued(ms: number): void {
    this.concurrency = 1;
    super.onQueued(ms);
  }

  onUnreachable(contender: Contender, error: LockUnavailableError): void {
    this.diagnosis.onUnreachable();
    this.adjustContenders();
    this.undecided.onUnreachable(contender, error);
  }

  /**
   * A hand-over bypasses the store. Local callers that want another number of permits wait in the store, and would
   * never get their turn. So there is none while they wait.
   */
  protected allowsHandOver(): boolean {
    return (
      !isReader(this.share) &&
      !this.queues.permitQueuesOf(this.key).some((other) => other !== this && other.waiterCount > 0)
    );
  }

  protected override handOver(hold: Hold, next: LockRequest): void {
    const { permits, limit } = hold.share ?? this.wanted;
    const hasSurplus = this.contenders.size > this.requests.size;
    if (hasSurplus && (this.leases + 1) * permits <= limit) this.spareAttempts(limit);
    super.handOver(hold, next);
  }

  /** The command that releases permits can't queue another member. */
  prepareSuccessor(): undefined {
    return undefined;
  }

  onLeaseEnded(): void {
    this.leases--;
    this.onChanged();
  }

  protected onIdle(): void {
    this.queues.forget(this);
  }

  // Spared attempts; see `sparedLimit`

  private spareAttempts(limit: number): void {
    if (!this.sparedLimit) {
      const cancel = (): void => this.cancelSpared();
      time.endOfTurn().then(cancel, cancel);
    }
    this.sparedLimit = limit;
  }

  protected override dropSurplus(contender: Contender): void {
    const isSpared = this.sparedLimit !== undefined && this.isHeld && contender.isWaiting && !contender.lastOutcome;
    if (!isSpared) super.dropSurplus(contender);
  }

  /**
   * Cancels the attempts that were kept for a next caller. They may have taken permits that no caller holds, so call
   * this before sending another command for the key, which would find those permits taken.
   */
  cancelSpared(): void {
    if (!this.sparedLimit) return;
    this.sparedLimit = undefined;
    this.adjustContenders();
  }
}
