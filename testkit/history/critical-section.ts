import type { LockHandle } from 'nestjs-redis-lock';

/** The record of one caller's critical section. */
export interface HoldRecord {
  key: string;
  /** The fencing token of the hold. */
  token: number;
  /** Which process, and which caller in it. */
  who: string;
  /** When the caller asked for the lock. */
  asked?: number;
  /** When the section began, in ms of a clock that all processes of this machine share. */
  from: number;
  /** When the section ended or the handle stopped reporting the lock as held, whichever came first. */
  until: number;
  /** How many permits the caller held, for a lock with shares. */
  permits?: number;
  /** The total number of permits; absent for a plain lock. */
  limit?: number;
  /** The counter value that the caller read. */
  read?: number;
  /** The outcome of writing the incremented value. */
  write?: 'accepted' | 'rejected' | 'unknown';
}

/** A clock shared by all processes on this machine, in ms. */
export const clock = () => Number(process.hrtime.bigint()) / 1e6;

/**
 * Records how long a holder could be certain of its lock. It relies only on the handle, so the record tests the handle
 * too. The clock is always read before the handle: a process that is paused between the two reads then understates its
 * hold, and never overstates it.
 */
export class CriticalSection {
  lock: LockHandle;
  who: string;
  from;
  #lostAt: number | undefined;
  #deadline = 0;

  constructor(lock: LockHandle, who: string) {
    this.lock = lock;
    this.who = who;
    this.from = clock();
    this.look();
    lock.signal.addEventListener('abort', () => (this.#lostAt ??= clock()));
  }

  /** The time until which the lock is certain to be held, as of the last `look()`. */
  get deadline() {
    return this.#deadline;
  }

  /** Updates `deadline` from the handle. */
  look() {
    const at = clock();
    const { remaining } = this.lock;
    if (remaining > 0) this.#deadline = Math.max(this.#deadline, at + remaining);
  }

  /** Ends the section, before the lock is released. */
  end(more?: Pick<HoldRecord, 'asked' | 'read' | 'write' | 'permits' | 'limit'>): HoldRecord {
    const { lock, who, from } = this;
    const at = clock();
    const until = lock.held ? at : Math.max(from, Math.min(at, this.#lostAt ?? at, this.#deadline));
    return { key: lock.key, token: lock.fencingToken, who, from, until, ...more };
  }
}
