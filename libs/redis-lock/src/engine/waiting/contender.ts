import { runOutsideContext } from '../../shared/async-context.js';
import { backoffDelay } from '../../shared/backoff.js';
import { elapsedSince, now, type Moment } from '../../shared/clock.js';
import type { Link } from '../../shared/linked-list.js';
import { LockBusyError, LockUnavailableError } from '../../shared/lock.errors.js';
import { setTimeoutAfterIo } from '../../shared/timeout.js';
import {
  GRANT_CONFIRM_MS,
  POLL_CAP_MS,
  type AcquireReply,
  type AcquiredReply,
  type HeldReply,
  type Share,
} from '../../store/lock-store.js';
import type { QueuedSuccessor } from '../commands/releases.js';
import { isRetryable } from '../commands/retries.js';
import { Lease } from '../holding/hold.js';
import { commandTimeoutError, UNREACHABLE_FRACTION } from '../commands/command-timeout.js';
import type { EngineDeps } from '../commands/engine-deps.js';
import { confirmLease, canStartWork } from './confirmation.js';
import type { GrantReceiver, Inbox } from './inbox.js';
import { Member, Attempt, type Demand } from './member.js';
import { time } from '../../shared/time.js';

/**
 * How long a woken contender waits before it asks, in ms. The random pause keeps it away from others that were woken by
 * mistake.
 */
const WOKEN_MS = { min: 1, max: 5 };

/** What all contenders of a client share. */
export interface ContenderDeps extends EngineDeps {
  readonly inbox: Inbox;
}

/** The callers that a contender stands for. */
export interface ContenderOwner {
  /** The share to ask for; undefined for a plain lock. */
  shareOf(contender: Contender): Share | undefined;
  demandOf(contender: Contender, at: Moment): Demand;
  onAcquired(contender: Contender, lease: Lease, at: Moment): void;
  /** The store has answered that somebody else has the lock, or comes first. */
  onHeld(contender: Contender, reply: HeldReply): void;
  /**
   * The lock isn't available: the store couldn't be asked, the only attempt found it held, or somebody removed the
   * contender from the queue. The contender is over.
   */
  onRefused(contender: Contender, reason: HeldReply | LockUnavailableError | LockBusyError): void;
  /** The contender is queued in the store. It has to ask again after `ms` unless it hears something before. */
  onQueued(ms: number): void;
  /** The contender had lost its place in the store, or may have. Others in this process may have lost theirs too. */
  onRejoined(contender: Contender): void;
}

// This file is longer than the others. Any answer can arrive in any state, and that's easier to follow in one place.

/**
 * Stands in the store for waiting callers, under one member after another. It asks, queues, takes a grant, and asks
 * again when it hears nothing. It also tracks every attempt, so that nothing stays in the store in its name: an answer
 * may arrive when nobody wants it any more, or after the lock was acquired another way.
 */
export class Contender implements GrantReceiver {
  /** The store's last answer, or why it couldn't be asked. */
  lastOutcome: HeldReply | LockUnavailableError | undefined;
  /** Its place among the contenders of fair callers. */
  place: Link<Contender> | undefined;
  private state: 'waiting' | 'confirming' | 'holding' | 'over' = 'waiting';
  private member: Member;
  private lease: Lease | undefined;
  private arrival: number | undefined;
  private unseen = false;
  /** The newest attempt that was answered with *held*. */
  private lastHeldAttempt: Attempt | undefined;
  /** The highest token in any answer. */
  private highestToken = 0;
  /** The attempt that is waiting for its answer. */
  private attempt: Attempt | undefined;
  private failures = 0;
  /** Whether it was woken while it waited for an answer. */
  private woken = false;
  private retry: NodeJS.Timeout | undefined;
  /** Whether the lock was taken away while it was being confirmed. */
  private wasUngranted = false;
  /** The members that it gave up after a failure. The store may not have heard yet that they have left. */
  private abandoned: string[] | undefined;

  /** @param shouldQueue false for a single attempt. */
  constructor(
    protected readonly deps: ContenderDeps,
    private readonly owner: ContenderOwner,
    private readonly key: string,
    protected readonly shouldQueue: boolean,
  ) {
    this.member = this.expected(new Member(deps.newMember()));
  }

  /** The store's last answer, unless it couldn't be asked. */
  get heldReply(): HeldReply | undefined {
    return this.lastOutcome instanceof LockUnavailableError ? undefined : this.lastOutcome;
  }

  get isWaiting(): boolean {
    return this.state === 'waiting';
  }

  /** The longest lease that was requested, in ms. */
  get longestRequestedMs(): number {
    return this.member.longestRequestedMs;
  }

  private get share(): Share | undefined {
    return this.owner.shareOf(this);
  }

  /** Set if the store is unreachable, with the cause: it couldn't be asked, or hasn't answered for a long time. */
  get unreachable(): { readonly cause: unknown } | undefined {
    const unansweredMs = this.attempt ? elapsedSince(this.attempt.sentAt) : 0;
    const isOverdue = unansweredMs > UNREACHABLE_FRACTION * this.deps.settings.commandTimeoutMs;
    return isOverdue || this.lastOutcome instanceof LockUnavailableError ? { cause: this.lastOutcome } : undefined;
  }

  /** Asks the store, unless an answer is already on its way. `at` is the time now. */
  sendAttempt(at = now()): void {
    if (this.state !== 'waiting' || this.attempt) return;
    const { store, settings, deadlines, inbox } = this.deps;
    const queues = this.shouldQueue && (inbox.isUsable || inbox.wakes);
    // A member that can't be told about a grant must not stay in the queue.
    if (this.member.isQueued && !queues) this.changeMember(true);
    const attempt = this.begin(at);
    const timeoutMs = settings.commandTimeoutMs;
    const demand = this.owner.demandOf(this, at);
    this.member.recordRequest(demand.leaseMs);
    const asked = store.acquire({
      key: this.key,
      member: attempt.member.name,
      leaseMs: demand.leaseMs,
      share: this.share,
      withinMs: Math.max(1, Math.min(timeoutMs, demand.withinMs)),
      queue: queues ? { arrival: this.arrival, unseen: this.unseen } : undefined,
      stillWanted: () => this.markSentIfWanted(attempt),
    });
    attempt.isNew = false;
    const limit = deadlines.schedule(timeoutMs, () => this.late(attempt), at.monotonic);
    asked.then(
      (reply) => {
        limit.cancel();
        this.heard(attempt, reply);
      },
      (error: unknown) => {
        limit.cancel();
        this.unheard(attempt, error);
      },
    );
  }

  /** If the command couldn't even be sent, the store says so by then, and why. */
  private late(attempt: Attempt): void {
    const { commandTimeoutMs } = this.deps.settings;
    setTimeoutAfterIo(() => this.overdue(attempt, commandTimeoutError(this.key, commandTimeoutMs)), 1);
  }

  /**
   * Prepares the contender to be queued in the step that releases the lock. Returns undefined if it's no longer
   * waiting.
   */
  asSuccessor(): QueuedSuccessor | undefined {
    if (this.state !== 'waiting') return undefined;
    const at = now();
    const attempt = this.begin(at);
    this.markSentIfWanted(attempt);
    const { member, arrival, unseen } = this;
    member.recordRequest(this.owner.demandOf(this, at).leaseMs);
    return {
      successor: { member: member.name, leaseMs: member.leaseMs, arrival, unseen },
      onReply: (reply) => this.heard(attempt, reply),
      onTimeout: (error) => this.overdue(attempt, error),
      onFailure: (error) => this.unheard(attempt, error),
    };
  }

  /** Handles an answer, however late. Undefined means that the release queued nobody. */
  private heard(attempt: Attempt, reply: AcquireReply | undefined): void {
    attempt.markEnded();
    if (this.attempt === attempt) this.attempt = undefined;
    if (this.state !== 'waiting' || attempt.member !== this.member) {
      if (reply) this.heardLate(attempt, reply);
      return;
    }
    time.clearTimeout(this.retry);
    if (!reply) this.sendAttempt();
    else if (reply.status === 'held') this.wasHeld(attempt, reply);
    else this.wasAcquired(attempt, reply);
  }

  /** An attempt has failed. The store may have run it anyway. */
  private unheard(attempt: Attempt, error: unknown): void {
    if (!(error instanceof LockUnavailableError) || error.mayHaveRun) attempt.member.isUncertain = true;
    attempt.markEnded();
    this.overdue(attempt, error);
  }

  /**
   * Stops waiting for an answer, which may still come. This has no effect if the attempt has been settled another way.
   */
  private overdue(attempt: Attempt, error: unknown): void {
    if (this.attempt !== attempt) return;
    this.attempt = undefined;
    if (this.state === 'waiting') this.failed(error);
  }

  onGrant(token: number): void {
    const { lastHeldAttempt, member } = this;
    if (this.lease && token > this.lease.token) this.loseTo(member);
    if (this.state !== 'waiting' || token <= this.highestToken) return;
    const at = now();
    const lease = Lease.ofGrant(this.key, member.name, token, lastHeldAttempt?.sentAt ?? at, at, this.share);
    const isFresh = lease.remainingAt(at) > GRANT_CONFIRM_MS / 3;
    this.take(lease, isFresh && lastHeldAttempt?.generation === this.deps.inbox.generation, at);
  }

  onWakeUp(): void {
    this.failures = 0;
    this.woken = true;
    if (this.state === 'waiting' && !this.attempt) this.retryAfter(this.pauseMs());
  }

  /** The lock was ours for a moment, before anybody here knew it. The callers go on waiting. */
  onGrantRevoked(): void {
    if (this.state === 'waiting') this.again();
    // The answer that confirms the grant may be older than the loss.
    else if (this.state === 'confirming') this.wasUngranted = true;
  }

  onRemoved(by: string): void {
    if (this.state === 'holding' || this.state === 'over') return;
    const holder = this.lastOutcome instanceof LockUnavailableError ? undefined : this.lastOutcome;
    const reason = `${by} removed this caller from the queue with "forceRelease"`;
    this.refuse(new LockBusyError(this.key, reason, holder, 'Find out why before you try again.'));
  }

  /** Nobody wants the lock any more. */
  cancel(): void {
    if (this.state === 'over') return;
    const { isQueued: queued, attemptsInFlight: unanswered, isUncertain: uncertain } = this.member;
    const mayHaveIt = this.state === 'confirming' || queued || unanswered > 0 || uncertain;
    this.end();
    if (mayHaveIt) this.releaseMember(this.member);
  }

  /** It isn't needed any more: its lease has ended, or it never got one. */
  end(): void {
    this.state = 'over';
    time.clearTimeout(this.retry);
    if (this.shouldQueue) this.deps.inbox.unregister(this.member.name);
  }

  private begin(at: Moment): Attempt {
    this.attempt = new Attempt(this.member, this.deps.inbox.generation, at);
    return this.attempt;
  }

  /** Called just before an attempt is sent. Returns false if it's no longer wanted. */
  private markSentIfWanted(attempt: Attempt): boolean {
    if (this.state !== 'waiting' || attempt.member !== this.member) return false;
    attempt.markSent(this.deps.inbox.generation);
    return true;
  }

  private wasHeld(attempt: Attempt, reply: HeldReply): void {
    const { inbox } = this.deps;
    if (!(this.lastHeldAttempt && attempt.sentAt.monotonic < this.lastHeldAttempt.sentAt.monotonic))
      this.lastHeldAttempt = attempt;
    this.highestToken = Math.max(this.highestToken, reply.token, reply.lastToken ?? 0);
    // A single attempt must not take its own leftover for somebody else. An answer about permits names only one holder.
    if (this.abandoned && (this.share || this.abandoned.includes(reply.holder ?? '')))
      return this.failed(this.lastOutcome);
    this.lastOutcome = reply;
    if (!this.shouldQueue) return this.refuse(reply);
    this.owner.onHeld(this, reply);
    const leaseEndsInMs = reply.remainingMs < 0 ? Infinity : reply.remainingMs + 1 + time.random() * 10;
    const { place } = reply;
    this.member.isQueued = place !== undefined || inbox.wakes;
    if (inbox.wakes) inbox.open();
    if (!place || !inbox.isUsable) {
      this.retryAfter(Math.min(leaseEndsInMs, this.pauseMs()));
      return;
    }
    this.failures = 0;
    this.arrival = place.arrival;
    if (place.listening) inbox.onSeenByStore();
    if (place.listening === undefined) inbox.open();
    if (place.listening === false && !this.unseen && inbox.onNotSeenByStore(attempt.sentAt.monotonic)) {
      this.unseen = true;
      return this.sendAttempt();
    }
    if (place.rejoined) this.owner.onRejoined(this);
    this.owner.onQueued(Math.min(leaseEndsInMs, POLL_CAP_MS));
  }

  private wasAcquired(attempt: Attempt, reply: AcquiredReply): void {
    const { granted = false } = reply;
    if (granted) this.deps.inbox.onGrantFoundByPolling();
    // A queued member hears about its grant. If it gets the lock by asking instead, Redis may have lost the queue.
    else if (attempt.member.isQueued && this.deps.inbox.isUsable) this.owner.onRejoined(this);
    const at = now();
    const lease = attempt.toLease(this.key, reply, at, this.share);
    this.take(lease, lease.remainingAt(at) > (granted ? GRANT_CONFIRM_MS / 3 : 0), at);
  }

  /** Takes a lease. If it isn't certain, or too short for the next caller to start with, it's renewed first. */
  private take(lease: Lease, certain: boolean, at: Moment): void {
    const demand = this.owner.demandOf(this, at);
    if (certain && canStartWork(lease, this.member, demand)) this.hold(lease, at);
    else void this.confirm(lease, demand);
  }

  /** Confirms a lease before any work starts under it. */
  private async confirm(lease: Lease, demand: Demand): Promise<void> {
    this.state = 'confirming';
    this.lease = lease;
    this.member.recordRequest(demand.leaseMs);
    try {
      const isOurs = await confirmLease(this.deps, lease, demand);
      if (this.state !== 'confirming') return;
      if (isOurs && !this.wasUngranted) return this.hold(lease, now());
      this.highestToken = Math.max(this.highestToken, lease.token);
      this.again();
    } catch (error) {
      if (this.state === 'confirming') this.again(error);
    }
  }

  private hold(lease: Lease, at: Moment): void {
    this.state = 'holding';
    this.lease = lease;
    lease.onEnded = () => this.end();
    time.clearTimeout(this.retry);
    this.owner.onAcquired(this, lease, at);
  }

  /** Starts over, at once or after a pause if something has failed. */
  private again(failure?: unknown): void {
    const { isUncertain: uncertain, attemptsInFlight: unanswered } = this.member;
    if (failure && !this.shouldQueue) (this.abandoned ??= []).push(this.member.name);
    this.changeMember(failure !== undefined || uncertain || unanswered > 0);
    this.lease = undefined;
    this.attempt = undefined;
    this.wasUngranted = false;
    this.state = 'waiting';
    if (failure) this.failed(failure);
    else this.sendAttempt();
  }

  private changeMember(leaves: boolean): void {
    if (leaves) this.releaseMember(this.member);
    this.deps.inbox.unregister(this.member.name);
    this.member = this.expected(new Member(this.deps.newMember()));
  }

  private expected(member: Member): Member {
    if (this.shouldQueue) this.deps.inbox.register(member.name, this);
    return member;
  }

  private failed(error: unknown): void {
    const reason =
      error instanceof LockUnavailableError
        ? error
        : new LockUnavailableError(this.key, 'the store failed', { cause: error, retryable: false });
    // A store that was only slow is still available, and its last answer still counts.
    if (!reason.late || !this.lastOutcome) this.lastOutcome = reason;
    const pauseMs = this.retryDelayAfter(reason);
    if (pauseMs === undefined) this.refuse(reason);
    else this.retryAfter(pauseMs);
  }

  /** How long it waits after a failure, in ms. Undefined if it gives up. */
  protected retryDelayAfter(reason: LockUnavailableError): number | undefined {
    return isRetryable(reason) ? this.pauseMs() : undefined;
  }

  /** How long it waits before it asks again by itself. */
  private pauseMs(): number {
    if (!this.woken) return backoffDelay(this.failures++, this.deps.settings.backoff);
    this.woken = false;
    return WOKEN_MS.min + (WOKEN_MS.max - WOKEN_MS.min) * time.random();
  }

  private refuse(reason: HeldReply | LockUnavailableError | LockBusyError): void {
    this.cancel();
    this.owner.onRefused(this, reason);
  }

  private retryAfter(ms: number): void {
    time.clearTimeout(this.retry);
    runOutsideContext(() => {
      this.retry = time.setTimeout(() => this.sendAttempt(), ms);
    });
  }

  /** Handles an answer to an attempt that was settled another way, or that nobody is waiting for any more. */
  private heardLate({ member, sentAt }: Attempt, reply: AcquireReply): void {
    const lease = this.lease?.member === member.name ? this.lease : undefined;
    const isOurs = reply.status === 'acquired' && reply.token === lease?.token;
    if (isOurs && this.state === 'holding' && !reply.granted) lease?.onRenewed(sentAt, reply);
    // The store ran it before we got our lease.
    if (isOurs || (lease && reply.token < lease.token)) return;
    if (lease && this.state === 'holding') this.loseTo(member);
    else if (reply.status === 'acquired' || reply.place) this.releaseMember(member);
  }

  /** The store has granted the lock to a later acquisition, so ours had ended. */
  private loseTo(member: Member): void {
    this.lease?.hold?.lose('taken');
    this.releaseMember(member);
  }

  private releaseMember(member: Member): void {
    // A place in the queue doesn't expire while others are waiting.
    const leaseMs = this.shouldQueue ? Infinity : member.leaseMs;
    this.deps.releases.releaseInBackground({
      key: this.key,
      member: member.name,
      share: this.share,
      minHoldMs: 0,
      leaseMs,
    });
  }
}
