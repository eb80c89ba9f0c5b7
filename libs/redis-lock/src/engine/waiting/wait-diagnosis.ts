import type { LockHolder, TimeoutCause } from '../../shared/holder-messages.js';
import { time } from '../../shared/time.js';
import type { HeldReply } from '../../store/lock-store.js';
import type { Hold, Lease } from '../holding/hold.js';
import type { Contender, ContenderDeps } from './contender.js';
import { HolderWatch } from './holder-watch.js';
import type { LockRequest } from './request.js';

/** What a diagnosis reads of its key queue. */
export interface DiagnosedQueue {
  /** The lease of the queue's holder, for a plain lock. */
  readonly exclusive: Lease | undefined;
  /** The newest lease acquired through the queue. Errors name its holder while the store hasn't replied yet. */
  readonly newest: Lease | undefined;
  readonly oldest: Contender | undefined;
  readonly waiterCount: number;
  readonly contenderCount: number;
  /** Whether this queue's own leases explain a caller's wait: they leave no room, or went to callers ahead of it. */
  keepsWaiting(request: LockRequest): boolean;
  contenderOf(request?: LockRequest): Contender | undefined;
}

/** Finds out why the callers of a key queue don't get the lock, for their errors. */
export class WaitDiagnosis {
  private holderWatch: HolderWatch | undefined;
  /** When the holder was last seen to change, or an attempt failed, in ms of the monotonic clock. */
  private turnedAt = -Infinity;

  constructor(
    private readonly queue: DiagnosedQueue,
    private readonly deps: ContenderDeps,
  ) {}

  /** The hold of the caller in this process that has the lock exclusively. */
  get hold(): Hold | undefined {
    return this.queue.exclusive?.hold;
  }

  onHeld(reply: HeldReply): void {
    const before = this.holderWatch;
    this.holderWatch = before?.follow(reply) ?? new HolderWatch(reply);
    if (before && before !== this.holderWatch) this.turnedAt = time.now();
  }

  onUnreachable(): void {
    this.turnedAt = time.now();
  }

  /** Who holds the lock, as far as this process knows. */
  holderFor(request?: LockRequest): LockHolder | undefined {
    const { exclusive, newest } = this.queue;
    return exclusive?.holder ?? this.queue.contenderOf(request)?.heldReply ?? newest?.holder;
  }

  /** Whether the store has shown that there is no room for a caller, and hasn't seemed unreachable since. */
  isBusyFor(request: LockRequest): boolean {
    if (this.unreachableFor(request)) return false;
    if (this.queue.keepsWaiting(request) || this.queue.contenderOf(request)?.heldReply) return true;
    // A caller that had to wait may time out between two holders. The caller of a plain lock also has to wait behind an
    // attempt that has no reply, so it needs an earlier holder.
    return request.waitsFor !== undefined && (request.settings.share ?? this.queue.newest) !== undefined;
  }

  /** Returns the cause of a caller's timeout if that holder has stopped renewing its lease. */
  explainTimeout(request: LockRequest, holder: LockHolder): TimeoutCause | undefined {
    return this.holderWatch?.explainTimeout(holder, request.settings, this.deps.inbox.instance);
  }

  /** How many callers wait for the key, as far as this process knows: local callers, and the members of other processes. */
  countWaiters(request: LockRequest): number {
    const { queue } = this;
    const queued = queue.contenderOf(request)?.heldReply?.queued ?? 0;
    return Math.max(1, queue.waiterCount) + Math.max(0, queued - queue.contenderCount);
  }

  /** Returns the cause if the store is unreachable. Once a command has been pending for long, the last reply no longer counts. */
  unreachableFor(request?: LockRequest): { readonly cause: unknown } | undefined {
    if (this.queue.exclusive) return undefined;
    const cause = request && this.replicaFailureFor(request);
    return cause ? { cause } : (this.queue.contenderOf(request)?.unreachable ?? this.queue.oldest?.unreachable);
  }

  /**
   * While Redis lacks its replicas, each node acquires the lock, fails to confirm it, and releases it. A caller may
   * then only ever see other nodes as holders, although the cause is the replicas. So report that failure, unless one
   * holder has stayed for the caller's whole wait.
   */
  private replicaFailureFor({ key, settings, started }: LockRequest): Error | undefined {
    const hasTurned = this.turnedAt > started.monotonic;
    return hasTurned && settings.replicas === undefined ? this.deps.store.replicaFailure?.(key.text) : undefined;
  }
}
