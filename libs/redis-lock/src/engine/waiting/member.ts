import { now, type Moment } from '../../shared/clock.js';
import { leaseOf, type LockSettings } from '../model/settings.js';
import type { AcquiredReply, ReplicaDemand, Share } from '../../store/lock-store.js';
import { Lease } from '../holding/hold.js';

/** What the next caller asks for. */
export interface Demand {
  /** The lease, in ms. */
  readonly leaseMs: number;
  /** How late the store may still run a command that is sent now, in ms. */
  readonly withinMs: number;
  /** Whether the lease must have its full length before the work starts, so that a grant isn't enough. */
  readonly needsConfirmation: boolean;
  /** The replicas that must have the lock before the work starts. */
  readonly replicas: ReplicaDemand | undefined;
}

/** Stands in while nobody wants the lock any more, but the contender doesn't know it yet. */
export const NO_DEMAND: Demand = { leaseMs: 1, withinMs: Infinity, needsConfirmation: false, replicas: undefined };

export function demandOf(settings: LockSettings, withinMs: number): Demand {
  const { minHoldMs, replicas } = settings;
  return { leaseMs: leaseOf(settings), withinMs, needsConfirmation: minHoldMs > 0, replicas };
}

/**
 * A name under which the store knows a contender, and what it may have there. It's never used again once it has had the
 * lock or has left.
 */
export class Member {
  /** The lease that was last requested, in ms. */
  leaseMs = 1;
  /** The longest and the shortest lease that were requested, in ms. An answer may be about either. */
  longestRequestedMs = 1;
  shortestRequestedMs = Infinity;
  /** Whether it was in the store's queue at the last answer. */
  isQueued = false;
  /** How many attempts are under way. */
  attemptsInFlight = 0;
  /** Whether an attempt failed that the store may have run anyway. */
  isUncertain = false;

  constructor(readonly name: string) {}

  recordRequest(leaseMs: number): void {
    this.leaseMs = leaseMs;
    this.longestRequestedMs = Math.max(this.longestRequestedMs, leaseMs);
    this.shortestRequestedMs = Math.min(this.shortestRequestedMs, leaseMs);
  }
}

/** One acquire command of a contender, and what became of it. */
export class Attempt {
  isSent = false;
  /** Whether the clock hasn't moved on since it was created. */
  isNew = true;

  constructor(
    readonly member: Member,
    /** The connection it was sent on; see {@link Inbox.generation}. */
    public generation: number,
    /** When it was sent, or when it was created if it hasn't been sent yet. */
    public sentAt: Moment,
  ) {}

  markSent(generation: number): void {
    if (!this.isSent) this.member.attemptsInFlight++;
    this.isSent = true;
    if (!this.isNew) this.sentAt = now();
    this.generation = generation;
  }

  /** The lease that the store has granted in answer. It counts from before the command was sent. */
  toLease(key: string, reply: AcquiredReply, at: Moment, share?: Share): Lease {
    return Lease.ofReply(key, this.member.name, this.sentAt, reply, at, share);
  }

  /** The answer has arrived, or never will. */
  markEnded(): void {
    if (this.isSent) this.member.attemptsInFlight--;
  }
}
