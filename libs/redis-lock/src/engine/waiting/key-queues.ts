import { LeanMap } from '../../shared/lean-map.js';
import type { Share } from '../../store/lock-store.js';
import type { ContenderDeps } from './contender.js';
import type { KeyQueue } from './key-queue.js';
import { LockQueue } from './lock-queue.js';
import { PermitQueue, type PermitQueues } from './permit-queue.js';

const NONE: readonly PermitQueue[] = [];

/** The key queues of a client. A queue exists while a caller holds or wants its key. */
export class KeyQueues implements PermitQueues {
  private readonly ofLocks = new LeanMap<LockQueue>();
  private readonly ofPermits = new LeanMap<readonly PermitQueue[]>();

  /** @param isEnabled false gives each caller its own queue, so that no caller waits for another. */
  constructor(
    private readonly deps: ContenderDeps,
    private readonly isEnabled: boolean,
  ) {}

  of(key: string, share: Share | undefined): KeyQueue {
    return share ? this.permitQueue(key, share) : this.lockQueue(key);
  }

  /** Like {@link of}, but creates no queue. */
  find(key: string, share: Share | undefined): KeyQueue | undefined {
    if (!share) return this.ofLocks.get(key);
    return this.permitQueuesOf(key).find(({ wanted }) => wanted.permits === share.permits);
  }

  /** Whether a caller holds or wants a key, in any mode. */
  has(key: string): boolean {
    return (this.ofLocks.get(key) ?? this.ofPermits.get(key)) !== undefined;
  }

  /** Makes all callers that wait for permits of a lock poll the store. */
  pollWaiters(key: string): void {
    for (const queue of this.permitQueuesOf(key)) queue.polling.pollAll();
  }

  /** Sends the commands that a key's queues have put off, so that the next command sees only what callers hold. */
  flush(key: string): void {
    for (const queue of this.permitQueuesOf(key)) queue.cancelSpared();
  }

  permitQueuesOf(key: string): readonly PermitQueue[] {
    return this.ofPermits.get(key) ?? NONE;
  }

  forget(queue: PermitQueue): void {
    const others = this.permitQueuesOf(queue.key).filter((other) => other !== queue);
    if (others.length > 0) this.ofPermits.set(queue.key, others);
    else this.ofPermits.delete(queue.key);
  }

  private readonly forgetLock = (queue: LockQueue): void => {
    if (this.ofLocks.get(queue.key) === queue) this.ofLocks.delete(queue.key);
  };

  private lockQueue(key: string): LockQueue {
    const known = this.ofLocks.get(key);
    if (known) return known;
    const queue = new LockQueue(key, this.deps, this.forgetLock);
    if (this.isEnabled) this.ofLocks.set(key, queue);
    return queue;
  }

  private permitQueue(key: string, share: Share): PermitQueue {
    const queues = this.permitQueuesOf(key);
    let known: PermitQueue | undefined;
    for (const queue of queues) {
      if (queue.wanted.permits === share.permits) known = queue;
      else queue.cancelSpared();
    }
    if (known) return known;
    const queue = new PermitQueue(key, this.deps, share, this);
    if (this.isEnabled) this.ofPermits.set(key, [...queues, queue]);
    return queue;
  }
}
