import { now, type Moment } from '../../shared/clock.js';
import { LockBusyError } from '../../shared/lock.errors.js';
import type { HeldReply } from '../../store/lock-store.js';
import type { QueuedSuccessor } from '../commands/releases.js';
import { isRetryable, lacksReplicas } from '../commands/retries.js';
import type { Lease } from '../holding/hold.js';
import { isQueuing } from '../model/settings.js';
import { Contender, type ContenderDeps } from './contender.js';
import { DedicatedContender, dedicatedRequestOf, needsDedicatedContender } from './dedicated-contender.js';
import { KeyQueue } from './key-queue.js';
import type { LockRequest, Refusal } from './request.js';

/** The queue of a plain lock. It has one holder at a time, and one contender for all queued callers. */
export class LockQueue extends KeyQueue {
  exclusive: Lease | undefined;
  newest: Lease | undefined;
  /**
   * An idempotent call asks for its stored result and for the lock in one command, its *claim*. It may turn out to need no
   * lock, so nobody queues behind a claim: later callers ask the store themselves. If the claim finds the lock held, its
   * call queues ahead of them.
   */
  private claim: DedicatedContender | undefined;

  /** @param forget called when no caller holds or wants the lock any more. */
  constructor(
    key: string,
    deps: ContenderDeps,
    private readonly forget: (queue: LockQueue) => void,
  ) {
    super(key, deps);
  }

  get isBusy(): boolean {
    // A claim that is retried for lack of replicas has found no result, so its call does want the lock.
    return this.isHeld || this.contenders.size > 0 || this.requests.size > 0 || lacksReplicas(this.claim?.lastOutcome);
  }

  get mayHaveRoom(): boolean {
    return false;
  }

  override get waiterCount(): number {
    return super.waiterCount - (this.claim ? 1 : 0);
  }

  protected get isHeld(): boolean {
    return this.exclusive !== undefined;
  }

  protected get maxContenders(): number {
    return this.exclusive ? 0 : 1;
  }

  keepsWaiting(): boolean {
    return this.isHeld;
  }

  shareOf(): undefined {
    return undefined;
  }

  protected override place(request: LockRequest, at: Moment): void {
    if (request.settings.isClaim && this.isIdle) {
      this.claim = new DedicatedContender(this.deps, this, request, false);
      return this.start(this.claim, at);
    }
    super.place(request, at);
    // A request that is alone with its attempt may still find the lock free. Any other is behind a local caller.
    const isBehind = !needsDedicatedContender(request.settings) && this.requests.size > this.contenders.size;
    if (isBehind) request.markWaiting(this.exclusive?.member, this.exclusive?.token);
  }

  override remove(request: LockRequest): void {
    if (request === this.claim?.request) this.claim = undefined;
    super.remove(request);
  }

  protected admit(contender: Contender, lease: Lease, at: Moment): void {
    if (contender === this.claim) return this.onClaimAcquired(this.claim, lease, at);
    const bypassing = this.bypassingRequestOf(contender);
    if (bypassing) return bypassing.outcome?.onGranted(lease, lease.token, at);
    this.exclusive = this.newest = lease;
    this.serveFirst(contender, lease, at);
  }

  protected markWaiting(contender: Contender, { holder, token }: HeldReply): void {
    (dedicatedRequestOf(contender) ?? this.requests.first)?.markWaiting(holder, token);
  }

  onUnreachable(): void {
    this.diagnosis.onUnreachable();
  }

  protected allowsHandOver(lease: Lease): boolean {
    return lease === this.exclusive;
  }

  prepareSuccessor(lease: Lease): (() => QueuedSuccessor | undefined) | undefined {
    const next = this.deps.inbox.isUsable && this.requests.first;
    if (lease !== this.exclusive || !next || this.contenders.size > 0) return undefined;
    const contender = new Contender(this.deps, this, next, true);
    contender.listEntry = this.contenders.add(contender);
    return () => contender.asSuccessor();
  }

  onLeaseEnded(lease: Lease): void {
    if (lease !== this.exclusive) return;
    this.exclusive = undefined;
    this.onChanged();
  }

  protected onIdle(): void {
    this.forget(this);
  }

  // How a claim ends

  /**
   * The claim has acquired the lock, so its call is a holder like any other. Callers that arrived meanwhile have asked
   * the store themselves. Unless the call is fair, they wait here for a hand-over instead, and a single attempt is
   * refused.
   */
  private onClaimAcquired({ request }: DedicatedContender, lease: Lease, at: Moment): void {
    this.claim = undefined;
    const leads = !request.settings.fair && !this.isHeld;
    if (leads) this.exclusive = this.newest = lease;
    const behind = leads ? this.contenders.first : undefined;
    this.cancel(behind);
    request.outcome?.onGranted(lease, lease.token, at);
    if (behind && dedicatedRequestOf(behind))
      this.onRefused(behind, new LockBusyError(this.key, undefined, lease.holder));
    else if (behind) this.requests.first?.markWaiting(lease.member, lease.token);
  }

  override onResult(contender: Contender, result: string): void {
    if (contender === this.claim) this.claim = undefined;
    super.onResult(contender, result);
  }

  override onRefused(contender: Contender, reason: Refusal): void {
    if (contender === this.claim) this.onClaimRefused(this.claim, reason);
    else super.onRefused(contender, reason);
  }

  private onClaimRefused(claim: DedicatedContender, reason: Refusal): void {
    this.claim = undefined;
    const canWaitOut = ('status' in reason || isRetryable(reason)) && isQueuing(claim.request.settings);
    this.endWith(claim, (request) => (canWaitOut ? this.queueAfter(claim) : request.outcome?.onRefused(reason)));
  }

  /** Queues the request of a failed claim. It was here first, so only single attempts that are under way stay ahead. */
  private queueAfter({ request, lastOutcome, heldReply }: DedicatedContender): void {
    const { requests } = this;
    const overtaken = request.settings.fair ? undefined : requests.find(({ settings }) => isQueuing(settings));
    request.contender = undefined;
    if (request.settings.fair) this.start(new DedicatedContender(this.deps, this, request), now());
    else request.listEntry = requests.add(request, overtaken?.listEntry);
    this.adjustContenders();
    const next = this.contenderOf(request);
    if (next) next.lastOutcome ??= lastOutcome;
    if (heldReply) request.markWaiting(heldReply.holder, heldReply.token);
    overtaken?.markWaiting(heldReply?.holder, heldReply?.token);
  }
}
