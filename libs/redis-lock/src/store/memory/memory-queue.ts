import { clientOf } from '../layout.js';
import { POLL_CAP_MS, type QueueRequest, type Share } from '../lock-store.js';
import { time } from '../../shared/time.js';

export interface Waiter {
  readonly member: string;
  readonly arrival: number;
  /** The member is granted the lock even though the store can't see its inbox. */
  unseen: boolean;
  /** Undefined for the whole lock. */
  share: Share | undefined;
}

interface Queue {
  /** By arrival number, smallest first. */
  readonly waiters: Waiter[];
  /** Deletes the queue when nobody has asked for long enough. */
  readonly timer: NodeJS.Timeout;
}

/** The queues of all keys. A queue exists only while somebody waits. */
export class MemoryQueues {
  private readonly queues = new Map<string, Queue>();

  size(key: string): number {
    return this.queues.get(key)?.waiters.length ?? 0;
  }

  /** The waiting members, in order. */
  waitersOf(key: string): readonly Waiter[] {
    return this.queues.get(key)?.waiters ?? [];
  }

  /** Queues a member. One that already waits keeps its place. */
  join(
    key: string,
    member: string,
    request: QueueRequest,
    nextArrival: () => number,
    share?: Share,
  ): { arrival: number; rejoined: boolean } {
    const { arrival } = request;
    const unseen = request.uncountable ?? request.unseen ?? false;
    const queue = this.asked(key);
    const known = queue.waiters.find((waiter) => waiter.member === member);
    if (known) {
      known.unseen = unseen;
      known.share = share;
      return { arrival: known.arrival, rejoined: false };
    }
    const place = arrival ?? nextArrival();
    const before = queue.waiters.findLastIndex((waiter) => waiter.arrival <= place);
    queue.waiters.splice(before + 1, 0, { member, arrival: place, unseen, share });
    return { arrival: place, rejoined: arrival !== undefined };
  }

  first(key: string): Waiter | undefined {
    return this.queues.get(key)?.waiters[0];
  }

  shift(key: string): Waiter | undefined {
    const head = this.queues.get(key)?.waiters.shift();
    this.dropEmpty(key);
    return head;
  }

  /** Removes the members for which `leaves` returns true. */
  drop(key: string, leaves: (member: string) => boolean): void {
    const waiters = this.queues.get(key)?.waiters ?? [];
    const staying = waiters.filter(({ member }) => !leaves(member));
    waiters.splice(0, waiters.length, ...staying);
    this.dropEmpty(key);
  }

  /** A client that didn't confirm a grant is presumed dead: removes all its members from the queue. */
  dropClientOf(key: string, dead: string): void {
    this.drop(key, (member) => clientOf(member) === clientOf(dead));
  }

  clear(): void {
    for (const { timer } of this.queues.values()) time.clearTimeout(timer);
    this.queues.clear();
  }

  private asked(key: string): Queue {
    const queue = this.queues.get(key);
    if (queue) {
      queue.timer.refresh();
      return queue;
    }
    const timer = time.setTimeout(() => this.queues.delete(key), 5 * POLL_CAP_MS);
    timer.unref();
    const fresh = { waiters: [], timer };
    this.queues.set(key, fresh);
    return fresh;
  }

  private dropEmpty(key: string): void {
    const queue = this.queues.get(key);
    if (!queue || queue.waiters.length > 0) return;
    time.clearTimeout(queue.timer);
    this.queues.delete(key);
  }
}
