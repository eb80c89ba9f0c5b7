import { LinkedList, type Link } from '../../shared/linked-list.js';
import type { LockError } from '../../shared/lock.errors.js';

/** A caller that waits for its turn, and may give up. */
interface MutexWaiter {
  /** @throws the error that ended the wait. */
  throwIfStopped(): void;
  /** Settles like the promise, or rejects with the error that ends the wait first. */
  race<T>(promise: Promise<T>, createTimeoutError: (waitedMs: number) => LockError): Promise<T>;
}

interface Turn {
  granted: boolean;
  link?: Link<Turn>;
  readonly grant: () => void;
}

/** An in-process mutex that admits one caller at a time, in order of arrival. */
export class Mutex<Holder = unknown> {
  /** Whoever was last given a turn, as noted by its user. That turn may be over. */
  latest: Holder | undefined;
  private taken = false;
  private readonly queue = new LinkedList<Turn>();

  /** How many callers are queued, not counting the holder. */
  get waiterCount(): number {
    return this.queue.size;
  }

  get isLocked(): boolean {
    return this.taken;
  }

  /**
   * @param createTimeoutError returns the error for a caller whose deadline has passed.
   * @throws the error that ended the wait. The caller is then out of the queue.
   */
  async enter(caller: MutexWaiter, createTimeoutError: (waitedMs: number) => LockError): Promise<void> {
    caller.throwIfStopped();
    if (!this.taken) {
      this.taken = true;
      return;
    }
    let turn!: Turn;
    const granted = new Promise<void>((resolve) => (turn = { granted: false, grant: resolve }));
    turn.link = this.queue.add(turn);
    try {
      await caller.race(granted, createTimeoutError);
    } catch (error) {
      turn.link.remove();
      if (turn.granted) this.leave();
      throw error;
    }
  }

  /** Passes the mutex to the next waiter, or unlocks it. */
  leave(): void {
    const next = this.queue.first;
    if (!next) {
      this.taken = false;
      return;
    }
    next.link?.remove();
    next.granted = true;
    next.grant();
  }
}
