import type { Moment } from '../../shared/clock.js';
import type { LinkedList } from '../../shared/linked-list.js';
import type { Share } from '../../store/lock-store.js';
import { canShareLease } from '../holding/hand-over.js';
import { LeaseGroup, type Lease } from '../holding/hold.js';
import type { LockSettings } from '../model/settings.js';
import { isReader } from '../model/shares.js';
import type { LockRequest } from './request.js';

/** How the callers in one queue get into the lock, and which share of it they get. */
export interface Admission {
  /** The share they want; undefined for a plain lock. */
  readonly share: Share | undefined;
  /** How many contenders may ask the store for them right now. */
  readonly maxContenders: number;
  /** Whether one of them has the lock. */
  readonly isHeld: boolean;
  /** The lease that excludes everybody else. */
  readonly exclusive: Lease | undefined;
  /** The newest lease that they had, for those who ask who is in their way while the store hasn't answered yet. */
  readonly newest: Lease | undefined;
  /**
   * One of them has the lock.
   * @param isDedicated whether it had a contender of its own.
   * @param isImmediate whether that contender was never told to wait.
   */
  onAcquired(lease: Lease, isDedicated: boolean, isImmediate: boolean): void;
  /** The store has told a contender to wait. */
  onFull(): void;
  /** A lease is over. Returns whether it was acquired through this queue. */
  onLeaseEnded(lease: Lease): boolean;
  /** Whether the lease may be handed over to the next caller in the queue. */
  allowsHandOver(lease: Lease): boolean;
}

/** One holder at a time. */
export class ExclusiveAdmission implements Admission {
  readonly share = undefined;
  newest: Lease | undefined;
  exclusive: Lease | undefined;

  get maxContenders(): number {
    return this.exclusive ? 0 : 1;
  }

  get isHeld(): boolean {
    return this.exclusive !== undefined;
  }

  onAcquired(lease: Lease, isDedicated: boolean): void {
    if (!isDedicated) this.exclusive = this.newest = lease;
  }

  onFull(): void {}

  onLeaseEnded(lease: Lease): boolean {
    if (lease !== this.exclusive) return false;
    this.exclusive = undefined;
    return true;
  }

  allowsHandOver(lease: Lease): boolean {
    return lease === this.exclusive;
  }
}

/** How many contenders ask at once while nothing is known about the lock. */
const INITIAL_CONCURRENCY = 8;

/** The most that ever ask at once. Each reply, and each caller that leaves, costs a look at all of them. */
const MAX_CONCURRENCY = 256;

/**
 * As many holders as there are permits. Several contenders ask while the store keeps letting them in, and only one when
 * it's full. One is enough for readers: when it's let in, all waiting readers go in with it.
 */
export class SharedAdmission implements Admission {
  readonly exclusive = undefined;
  private concurrency = INITIAL_CONCURRENCY;
  private leases = 0;
  private last: Lease | undefined;

  /**
   * @param wanted the share that the first caller wanted. All others want the same number of permits.
   * @param areOthersWaiting whether callers of this process wait for a different number of permits.
   */
  constructor(
    private readonly requests: LinkedList<LockRequest>,
    private readonly wanted: Share,
    private readonly areOthersWaiting: () => boolean,
  ) {}

  get share(): Share {
    return this.requests.first?.settings.share ?? this.wanted;
  }

  get maxContenders(): number {
    const { permits, limit } = this.share;
    return isReader(this.share)
      ? 1
      : Math.max(1, Math.min(this.concurrency, Math.floor(limit / permits) - this.leases));
  }

  get isHeld(): boolean {
    return this.leases > 0;
  }

  get newest(): Lease | undefined {
    return this.isHeld ? this.last : undefined;
  }

  onAcquired(lease: Lease, _isDedicated: boolean, isImmediate: boolean): void {
    this.leases++;
    this.last = lease;
    // It got in at once, so one more may try next time.
    if (isImmediate && this.concurrency < MAX_CONCURRENCY) this.concurrency++;
  }

  onFull(): void {
    this.concurrency = 1;
  }

  onLeaseEnded(): boolean {
    this.leases--;
    return true;
  }

  allowsHandOver(): boolean {
    return !isReader(this.share) && !this.areOthersWaiting();
  }
}

/** Lets in the readers that wait behind one that has just been let in. */
export function admitReaders(
  requests: LinkedList<LockRequest>,
  lease: Lease,
  first: LockSettings,
  admission: Admission,
  at: Moment,
): void {
  const group = new LeaseGroup(lease);
  for (let next = requests.first; next && canShareLease(lease, first, next.settings); next = requests.first) {
    const joined = group.add(at);
    admission.onAcquired(joined.lease, false, false);
    next.place?.remove();
    next.outcome?.onGranted(joined.lease, joined.token, at);
  }
}
