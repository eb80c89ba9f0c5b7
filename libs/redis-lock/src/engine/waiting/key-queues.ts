import { LeanMap } from '../../shared/lean-map.js';
import { LinkedList } from '../../shared/linked-list.js';
import type { Share } from '../../store/lock-store.js';
import { ExclusiveAdmission, SharedAdmission } from './admission.js';
import type { ContenderDeps } from './contender.js';
import { KeyQueue } from './key-queue.js';
import type { LockRequest } from './request.js';

/** The key queues of a client. A queue exists while a caller holds or wants its key. */
export class KeyQueues {
  private readonly exclusive = new LeanMap<KeyQueue>();
  /** Callers that want different numbers of permits of one lock have separate queues. */
  private readonly shared = new LeanMap<Map<number, KeyQueue>>();

  /** @param isEnabled false gives each caller its own queue, so that no caller waits for another. */
  constructor(
    private readonly deps: ContenderDeps,
    private readonly isEnabled: boolean,
  ) {}

  of(key: string, share: Share | undefined): KeyQueue {
    return share ? this.sharedQueue(key, share) : this.exclusiveQueue(key);
  }

  /** Like {@link of}, but creates no queue. */
  find(key: string, share: Share | undefined): KeyQueue | undefined {
    return share ? this.shared.get(key)?.get(share.permits) : this.exclusive.get(key);
  }

  /** Whether a caller holds or wants a key, in any mode. */
  has(key: string): boolean {
    return (this.exclusive.get(key) ?? this.shared.get(key)) !== undefined;
  }

  /** Makes all callers that wait for permits of a lock poll the store. */
  pollWaiters(key: string): void {
    for (const queue of this.shared.get(key)?.values() ?? []) queue.polling.pollAll();
  }

  /** See {@link KeyQueue.cancelSpared}. */
  cancelSpared(key: string, except?: KeyQueue): void {
    for (const queue of this.shared.get(key)?.values() ?? []) if (queue !== except) queue.cancelSpared();
  }

  private exclusiveQueue(key: string): KeyQueue {
    const known = this.exclusive.get(key);
    if (known) return known;
    const queue = new KeyQueue(key, this.deps, new LinkedList(), new ExclusiveAdmission(), this.forget);
    if (this.isEnabled) this.exclusive.set(key, queue);
    return queue;
  }

  private readonly forget = (queue: KeyQueue): void => {
    if (this.exclusive.get(queue.key) === queue) this.exclusive.delete(queue.key);
  };

  private sharedQueue(key: string, share: Share): KeyQueue {
    const { permits } = share;
    const queues = this.shared.get(key) ?? new Map<number, KeyQueue>();
    const known = queues.get(permits);
    if (queues.size > (known ? 1 : 0)) this.cancelSpared(key, known);
    if (known) return known;
    const requests = new LinkedList<LockRequest>();
    const areOthersWaiting = (): boolean => {
      for (const other of queues.values()) if (other !== queue && other.waiterCount > 0) return true;
      return false;
    };
    const queue: KeyQueue = new KeyQueue(
      key,
      this.deps,
      requests,
      new SharedAdmission(requests, share, areOthersWaiting),
      () => {
        if (queues.get(permits) === queue) queues.delete(permits);
        if (queues.size === 0 && this.shared.get(key) === queues) this.shared.delete(key);
      },
    );
    queues.set(permits, queue);
    if (this.isEnabled) this.shared.set(key, queues);
    return queue;
  }
}
