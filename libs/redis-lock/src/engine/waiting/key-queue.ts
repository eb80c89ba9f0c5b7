import { runOutsideContext } from '../../shared/async-context.js';
import { now, type Moment } from '../../shared/clock.js';
import { LinkedList } from '../../shared/linked-list.js';
import { LockUnavailableError, type LockBusyError } from '../../shared/lock.errors.js';
import type { LockHolder } from '../../shared/holder-text.js';
import type { HeldReply, Share } from '../../store/lock-store.js';
import { mayHandOver, fitsNextCaller } from '../holding/hand-over.js';
import { type Hold, type Lease, type Successors } from '../holding/hold.js';
import type { QueuedSuccessor } from '../commands/releases.js';
import { isQueuing } from '../model/settings.js';
import { isReader } from '../model/shares.js';
import { admitReaders, type Admission } from './admission.js';
import { Contender, type ContenderOwner, type ContenderDeps } from './contender.js';
import { needsOwnContender, onlyFor, OwnContender, standsFor } from './own-contender.js';
import { demandOf, NO_DEMAND, type Demand } from './member.js';
import { PollTimer, type PollTimerOwner } from './poll-timer.js';
import type { LockRequest } from './request.js';

// This file is longer than the others. A caller can come and go in many ways, and they are easier to compare in one place.

/**
 * The callers of this process that want one key. They queue here, first in, first out, and contenders stand for them in
 * the store: one, or several if several can get in. A fair caller has its own contender. A holder hands the lock over
 * to the next caller here if that's allowed, and otherwise releases it through the store.
 */
export class KeyQueue implements ContenderOwner, PollTimerOwner, Successors {
  /** The contenders of the requests that queue here. Nearly all stand for whichever request comes first. */
  private readonly contenders = new LinkedList<Contender>();
  /** The contenders of fair callers, and of callers that ask for permits only once. */
  private readonly own = new LinkedList<OwnContender>();
  private pollTimer: PollTimer | undefined;
  released: Successors['released'];
  /** Whether all contenders are asking, one after another, because they may have lost their places. */
  private asksAround = false;

  /** @param whenIdle called when nobody here holds or wants the lock any more. */
  constructor(
    readonly key: string,
    private readonly deps: ContenderDeps,
    private readonly requests: LinkedList<LockRequest>,
    private readonly admission: Admission,
    private readonly whenIdle: (queue: KeyQueue) => void,
  ) {}

  /** Whether a caller would have to wait behind another one of this process. */
  get busy(): boolean {
    const { admission, contenders, requests } = this;
    // There may be room for one more holder of permits. Only the store knows.
    return admission.share === undefined && (admission.holds || contenders.size > 0 || requests.size > 0);
  }

  /** How many callers of this process are queued. */
  get waiting(): number {
    return this.requests.size + this.own.size;
  }

  /** The contender that stands for a caller. Without a caller, it's the first one. */
  private contenderOf(request?: LockRequest): Contender | undefined {
    return request?.contender ?? this.contenders.first;
  }

  /** Who holds the lock, as far as this process knows. */
  holderFor(request?: LockRequest): LockHolder | undefined {
    const { exclusive, newest } = this.admission;
    return exclusive?.holder ?? this.contenderOf(request)?.heldReply ?? newest?.holder;
  }

  /** The hold of the caller in this process that has the key alone. */
  get hold(): Hold | undefined {
    return this.admission.exclusive?.hold;
  }

  /** How many callers wait for the key, as far as this process knows: those here, and the members of others. */
  waitingFor(request: LockRequest): number {
    const queued = this.contenderOf(request)?.heldReply?.queued ?? 0;
    return Math.max(1, this.waiting) + Math.max(0, queued - this.contenders.size - this.own.size);
  }

  /** Set if the store is unreachable. If a question has been open for a long time, the last answer no longer counts. */
  unreachableFor(request?: LockRequest): { readonly cause: unknown } | undefined {
    return this.admission.exclusive ? undefined : (this.contenderOf(request)?.unreachable ?? this.oldest?.unreachable);
  }

  /** Queues a request. Its `outcome` hears the result. */
  add(request: LockRequest): void {
    if (needsOwnContender(request.settings)) {
      const contender = new OwnContender(this.deps, this, request);
      contender.place = this.own.add(contender);
      request.contender = contender;
      runOutsideContext(() => contender.ask(request.started));
    } else {
      request.place = this.requests.add(request);
      this.contend(request.started);
      const { exclusive } = this.admission;
      // The others are asked for already.
      if (this.requests.size > this.contenders.size) request.hasToWait(exclusive?.member, exclusive?.token);
    }
    this.pollTimer?.added(request);
  }

  /** A caller gives up. */
  remove(request: LockRequest): void {
    if (!request.place?.remove()) {
      if (request.contender?.place?.remove()) request.contender.cancel();
    } else if (onlyFor(this.contenders.first) === request) this.cancel(this.contenders.first);
    this.contend();
    this.settle();
  }

  passOn(hold: Hold): (() => void) | undefined {
    const { lease } = hold;
    const next = this.requests.first;
    if (!next || !this.admission.mayPassOn(lease) || !mayHandOver(hold, next.settings)) return undefined;
    return () => {
      next.place?.remove();
      next.outcome?.granted(lease, lease.nextToken(), now());
      this.contend();
    };
  }

  behind(lease: Lease): (() => QueuedSuccessor | undefined) | undefined {
    const queues = this.requests.size > 0 && this.canBeTold;
    if (lease !== this.admission.exclusive || !queues || this.contenders.size > 0) return undefined;
    const contender = new Contender(this.deps, this, this.key, true);
    contender.place = this.contenders.add(contender);
    return () => contender.asSuccessor();
  }

  freed(lease: Lease): void {
    if (!this.admission.freed(lease)) return;
    this.contend();
    this.settle();
  }

  /** A holder of this process has left the key closed, and members that wait in the store don't know until when. */
  rests(): void {
    if (!this.contenders.first) this.ask();
  }

  shareOf(contender: Contender): Share | undefined {
    return onlyFor(contender)?.settings.share ?? this.admission.share;
  }

  demandOf(contender: Contender, at: Moment): Demand {
    const only = onlyFor(contender);
    const request = only ?? this.requests.first;
    // With others behind it, the command is still useful after the first caller has left.
    const isAlone = only !== undefined || this.requests.size === 1;
    return request ? demandOf(request.settings, isAlone ? request.remainingAt(at) : Infinity) : NO_DEMAND;
  }

  acquired(contender: Contender, lease: Lease, at: Moment): void {
    const only = onlyFor(contender);
    const isOwn = only !== undefined && !only.place;
    contender.place?.remove();
    this.admission.acquired(lease, isOwn, !contender.seen);
    const next = isOwn ? only : this.requests.first;
    if (next && (isOwn || fitsNextCaller(lease, next.settings, contender.longestAskedMs))) {
      next.place?.remove();
      next.outcome?.granted(lease, lease.token, at);
      if (!isOwn && lease.share && isReader(lease.share))
        admitReaders(this.requests, lease, next.settings, this.admission, at);
    } else {
      // A caller that has since left requested this lease, for longer than the next one wants or with fewer replicas.
      void this.deps.releases.release(lease, 0, this.behind(lease), (outcome) => {
        lease.whenEnded?.();
        this.freed(lease);
        return outcome;
      });
    }
    this.contend();
    this.settle();
  }

  held(contender: Contender, { holder, token }: HeldReply): void {
    const asking = standsFor(contender, () => this.requests.firstOf(this.contenders.size));
    for (const request of asking) request.hasToWait(holder, token);
  }

  refused(contender: Contender, reason: HeldReply | LockUnavailableError | LockBusyError): void {
    const concerned = standsFor(contender, () => [...this.requests]);
    const isAboutReplicas = reason instanceof LockUnavailableError && reason.acknowledged !== undefined;
    const refused = isAboutReplicas ? concerned.filter(({ settings }) => settings.replicas) : concerned;
    contender.place?.remove();
    for (const request of refused) {
      request.place?.remove();
      request.outcome?.refused(reason);
    }
    this.contend();
    this.settle();
  }

  waits(ms: number): void {
    this.admission.full();
    this.pollTimer ??= new PollTimer(this, this.deps.settings.commandTimeoutMs);
    this.pollTimer.waits(ms);
  }

  get canBeTold(): boolean {
    return this.deps.inbox.usable;
  }

  ask(): void {
    this.oldest?.ask();
  }

  *waitingRequests(): Iterable<LockRequest> {
    yield* this.requests;
    for (const { request } of this.own) yield request;
  }

  rejoined(contender: Contender): void {
    if (this.own.size > 0) this.askAround(contender);
  }

  /** Makes all contenders ask again, one after another, except for one that has just done so. */
  askAround(less?: Contender): void {
    if (this.asksAround) return;
    this.asksAround = true;
    const others = [...this.contenders, ...this.own].filter((other) => other !== less);
    this.deps.inbox.spread(others, () => (this.asksAround = false));
  }

  private get oldest(): Contender | undefined {
    return this.contenders.first ?? this.own.first;
  }

  /**
   * Starts as many contenders as may ask for the waiting callers, `at` the time now. If there are too many, the newest
   * are cancelled first.
   */
  private contend(at?: Moment): void {
    const { contenders, requests } = this;
    const surplus = contenders.size - requests.size;
    if (surplus > 0) for (const contender of [...contenders].reverse().slice(0, surplus)) this.cancel(contender);
    const { first } = requests;
    while (first && contenders.size < Math.min(requests.size, this.admission.room)) {
      const contender = isQueuing(first.settings)
        ? new Contender(this.deps, this, this.key, true)
        : new OwnContender(this.deps, this, first);
      contender.place = contenders.add(contender);
      runOutsideContext(() => contender.ask(at));
    }
  }

  private cancel(contender: Contender | undefined): void {
    contender?.place?.remove();
    contender?.cancel();
  }

  private settle(): void {
    if (this.oldest) return;
    this.pollTimer?.stop();
    if (!this.admission.holds && this.requests.size === 0) this.whenIdle(this);
  }
}
