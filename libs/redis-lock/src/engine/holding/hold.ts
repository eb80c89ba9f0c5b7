import { beginOf, driftOf, elapsedSince, elapsedUntil, laterBy, now, type Moment } from '../../shared/clock.js';
import type { LockHolder } from '../../shared/holder-messages.js';
import type { Link } from '../../shared/linked-list.js';
import { LockLostError, type LockLossReason } from '../../shared/lock.errors.js';
import type { Warnings } from '../../shared/warnings.js';
import type { KeyName } from '../model/key-name.js';
import type { ReleaseOutcome } from '../model/lock-handle.js';
import type { QueuedSuccessor } from '../commands/releases.js';
import type { HoldReport } from '../observing/reports.js';
import type { LockSettings } from '../model/settings.js';
import type { HeapEntry } from '../../shared/min-heap.js';
import type { StandbyLease } from './standby.js';
import { GRANT_CONFIRM_MS, type AcquiredReply, type ReplicaDemand, type Share } from '../../store/lock-store.js';
import { reservedAfter } from '../../store/token-rationing.js';

// This file is longer than the others: a hold and its lease know each other.

/** The callers of this process that wait for a key it holds. */
export interface Successors {
  /** Set while a release is under way. The next one of them that has the lock knows how that ended, and says so. */
  settleRelease: ((outcome: ReleaseOutcome) => unknown) | undefined;
  /**
   * Returns a function that hands the lease over to the next caller, without the store. Undefined if that isn't
   * allowed, or if nobody is waiting.
   */
  prepareHandOver(hold: Hold): (() => void) | undefined;
  /**
   * Returns a function that picks the caller to queue in the step that releases the lease. Undefined if nobody is
   * waiting, or if grants can't be delivered.
   */
  prepareSuccessor(lease: Lease): (() => QueuedSuccessor | undefined) | undefined;
  /** The lease has ended. */
  onLeaseEnded(lease: Lease): void;
  /** The key stays closed for a while, and waiters in the store don't know until when. */
  onCooldown(): void;
}

/** What the watchdog knows about a lease. Moments are in ms of the monotonic clock. */
export interface Watch extends HeapEntry {
  readonly lease: Lease;
  readonly link: Link<Lease>;
  renewAt: number;
  /** When the renewal that is under way or is being retried was due. */
  dueAt?: number | undefined;
  isFailing: boolean;
  /** When the renewal was sent that is under way. */
  pendingSince: Moment | undefined;
  warnAt: number;
  giveUpAt: number;
}

/**
 * What the store has granted to one member, and how long it's certain to be ours. Its deadline is computed from the
 * clock each time, and counts from before the command that set it was sent. If it's handed over, the lease outlives the
 * hold.
 */
export class Lease {
  /** The hold that uses it now. */
  hold: Hold | undefined;
  /** What the watchdog knows about it. */
  watch: Watch | undefined;
  /** Renews it while this thread is blocked. */
  standbyLease: StandbyLease | undefined;
  /** Set by the contender that acquired it. Called when it's released or lost by the last of its holders. */
  onEnded: (() => void) | undefined;
  /** What the replicas have confirmed. */
  replicas: ReplicaDemand | undefined;
  /** Whether it was handed to others as a text, so that its token must stay. */
  serialized = false;
  /** The holders that share its member and token. */
  group: LeaseGroup | undefined;
  /** How often it was handed over or shared in this process. */
  private handOverCount = 0;
  /** The answer that last set the lease. It tells how many servers hold the lock. */
  private reply: { readonly nodes?: () => number } | undefined;

  constructor(
    readonly key: string,
    readonly member: string,
    /** The token under which the store knows it. The numbers after it are used for hand-overs. */
    readonly token: number,
    /** When the command that set it was sent. The lease can't have begun earlier. */
    private from: Moment,
    /** The length that was last set, in ms. */
    public leaseMs: number,
    /** When this process acquired it. */
    readonly acquiredAt: Moment,
    /** Whether the store keeps it for its whole length. Until then, it's a grant that expires unless it's renewed. */
    public confirmed = true,
    /** The share of a semaphore or read/write lock; absent for a plain lock. */
    public share?: Share,
  ) {}

  /**
   * The lease of a grant that the inbox received. `from` is when the newest command was sent that the store answered
   * with *held*.
   */
  static ofGrant(key: string, member: string, token: number, from: Moment, at: Moment, share?: Share): Lease {
    return new Lease(key, member, token, beginOf(from, at), GRANT_CONFIRM_MS, at, false, share);
  }

  /** The lease that the store granted in answer to a command sent at `from`. */
  static ofReply(
    key: string,
    member: string,
    from: Moment,
    reply: Pick<AcquiredReply, 'token' | 'remainingMs' | 'granted' | 'nodes'>,
    at: Moment,
    share?: Share,
  ): Lease {
    const lease = new Lease(key, member, reply.token, beginOf(from, at), reply.remainingMs, at, !reply.granted, share);
    lease.reply = reply;
    return lease;
  }

  /** How often it was handed over or shared in this process. */
  get handOvers(): number {
    return this.handOverCount;
  }

  /** The fencing token of the next holder in this process. Readers share one if no numbers are reserved. */
  nextToken(): number {
    this.handOverCount++;
    return this.token + Math.min(this.handOverCount, reservedAfter(this));
  }

  /** The same lease for one more holder, who renews it separately. */
  copy(at: Moment): Lease {
    const { key, member, token, from, leaseMs, confirmed, share } = this;
    const copy = new Lease(key, member, token, from, leaseMs, at, confirmed, share);
    copy.group = this.group;
    copy.replicas = this.replicas;
    copy.reply = this.reply;
    copy.onEnded = this.onEnded;
    return copy;
  }

  /**
   * Called when its holder is done. Returns whether nobody else uses what the store granted. Calling it again has no
   * effect.
   */
  leaveGroup(): boolean {
    const { group } = this;
    this.group = undefined;
    return group?.leave() ?? true;
  }

  /** Its holder, as errors describe it. */
  get holder(): LockHolder {
    return { holder: this.member, heldSince: Math.floor(this.token / 1000), remainingMs: this.remainingMs };
  }

  /** How long it's certain to last, in ms. */
  get remainingMs(): number {
    return this.remainingAt(now());
  }

  /** The same at another moment. */
  remainingAt(at: Moment): number {
    const remainingMs = this.leaseMs - driftOf(this.leaseMs) - elapsedUntil(at, this.from);
    if (remainingMs > 0) return remainingMs;
    // After a blocked event loop, only the other thread knows.
    const until = this.standbyLease?.until;
    return until ? Math.max(0, Math.min(until.monotonic - at.monotonic, until.wall - at.wall)) : 0;
  }

  get nodes(): number {
    return this.reply?.nodes?.() ?? 1;
  }

  /** The store has confirmed the lease, in answer to a command sent at `from`. This never shortens it. */
  onRenewed(from: Moment, reply: { readonly remainingMs: number; readonly nodes?: () => number }, at = now()): void {
    const { remainingMs: leaseMs } = reply;
    this.confirmed = true;
    this.reply = reply;
    const gained = leaseMs - driftOf(leaseMs) - elapsedUntil(at, from);
    if (gained <= this.remainingAt(at)) return;
    this.from = beginOf(from, at);
    this.leaseMs = leaseMs;
  }
}

/** Holders in one process that share what the store granted to the first of them. The last one to leave releases it. */
export class LeaseGroup {
  private holderCount = 1;

  constructor(private readonly lease: Lease) {
    lease.group = this;
  }

  /** Adds a holder, and returns its lease and fencing token. */
  add(at: Moment): { readonly lease: Lease; readonly token: number } {
    const { lease } = this;
    this.holderCount++;
    const token = lease.nextToken();
    return { lease: lease.copy(at), token };
  }

  /** Removes a holder, and returns whether it was the last one. */
  leave(): boolean {
    this.holderCount--;
    return this.holderCount === 0;
  }
}

/** Keeps the holds of a client, and hears what happens to them. */
export interface HoldOwner {
  readonly warnings: Warnings;
  /** False if the client lets everything through without a lock. */
  readonly isEnabled: boolean;
  /** The hold has just been lost. */
  onLost(hold: Hold, error: LockLostError): void;
  /** A renewal failed or wasn't answered, and is tried again. Called once until one succeeds. */
  onRenewalFailed(hold: Hold, cause: unknown): void;
  /** It has no `maxHold`, and has been held for a minute. */
  onHeldLong(hold: Hold): void;
}

/**
 * A lock that a caller of this process holds, shared by every scope that has entered it. It's valid for as long as its
 * lease, which is computed from the clock each time. So the answer is right even if a blocked event loop hasn't run its
 * timers.
 */
export class Hold {
  /** How many scopes are inside. The last one to end releases the lock. */
  entries = 0;
  /** Whether it ends with a call. If not, somebody keeps its handle. */
  isCall = false;
  /** How it's tied to the transaction that keeps it. Only with a callback are later calls sure to re-enter it. */
  keptBy: 'callback' | 'mark' | 'statement' | undefined;
  minHoldMs: number;
  /** How long the key stays closed after its release for others to join, in ms. */
  keepMs = 0;
  /** How many commands that set its lease are under way. */
  pendingExtensions = 0;
  /** The callers that want the key next, while this process holds it. */
  successors: Successors | undefined;
  /** Undefined if nobody wants to hear about it. */
  report: HoldReport | undefined;
  /** Its place among all holds. */
  link: Link<Hold> | undefined;
  private state: 'held' | 'lost' | 'ended' = 'held';
  private loss: LockLostError | undefined;
  private lossListeners: Set<(error: LockLostError) => void> | undefined;

  constructor(
    readonly owner: HoldOwner,
    readonly key: KeyName,
    readonly lease: Lease,
    /** The fencing token of this hold: the token of the lease, or one of those reserved with it. */
    readonly token: number,
    readonly settings: LockSettings,
    readonly acquiredAt: Moment,
    /** When its caller asked for it. */
    readonly started: Moment,
  ) {
    this.minHoldMs = settings.minHoldMs;
  }

  get heldMs(): number {
    return elapsedSince(this.acquiredAt);
  }

  /** How long the lock is certain to be ours, in ms; 0 once it's lost or released. */
  get remainingMs(): number {
    return this.remainingAt(now());
  }

  /** The same at another moment. */
  remainingAt(at: Moment): number {
    if (this.state !== 'held') return 0;
    return Math.max(
      0,
      Math.min(this.lease.remainingAt(at), this.settings.maxHoldMs - elapsedUntil(at, this.acquiredAt)),
    );
  }

  /** The loss, once the lock is lost. Looks at the clock, and loses a lease that has ended before any timer does. */
  checkLoss(at = now()): LockLostError | undefined {
    if (this.state === 'held' && this.remainingAt(at) === 0) {
      const isTaken = this.lease.standbyLease?.isGone;
      // After a blocked event loop, both the lease and `maxHold` may be over. The first to end is the reason.
      const reachedMaxHold = this.lease.remainingAt(laterBy(this.settings.maxHoldMs, this.acquiredAt)) > 0;
      this.lose(reachedMaxHold ? 'maxHold' : isTaken ? 'taken' : 'expired');
    }
    return this.loss;
  }

  /** @throws LockLostError */
  throwIfLost(): void {
    const loss = this.checkLoss();
    if (loss) throw loss;
  }

  /** Whether the loss has been noticed. Unlike {@link checkLoss}, this doesn't check the clock. */
  get isLost(): boolean {
    return this.state === 'lost';
  }

  /** @param by who took it away. */
  lose(reason: LockLossReason, cause?: unknown, by?: string): void {
    if (this.state !== 'held') return;
    this.state = 'lost';
    this.loss = new LockLostError(this.key.text, reason, this.token, { cause, by });
    // Tell the work about the loss before the lock is released and somebody else can get it.
    const listeners = this.lossListeners;
    this.lossListeners = undefined;
    for (const listener of listeners ?? []) listener(this.loss);
    this.owner.onLost(this, this.loss);
  }

  /** Nobody uses it any more. The store doesn't know yet. */
  end(): void {
    if (this.state === 'held') this.state = 'ended';
    this.lossListeners = undefined;
  }

  /** Calls back when the lock is lost, or at once if it already is. Returns a function that cancels this. */
  onLost(listener: (error: LockLostError) => void): () => void {
    if (this.loss) listener(this.loss);
    else (this.lossListeners ??= new Set()).add(listener);
    return () => this.lossListeners?.delete(listener);
  }
}
