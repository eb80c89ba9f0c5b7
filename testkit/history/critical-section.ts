/**
 * The record of one caller's critical section.
 *
 * @typedef {object} HoldRecord
 * @property {string} key
 * @property {number} token the fencing token of the hold
 * @property {string} who which process, and which caller in it
 * @property {number} [asked] when the caller asked for the lock
 * @property {number} from when the section began, in ms of a clock that all processes of this machine share
 * @property {number} until when the section ended or the handle stopped reporting the lock as held, whichever came
 *   first
 * @property {number} [permits] how many permits the caller held, for a lock with shares
 * @property {number} [limit] the total number of permits; absent for a plain lock
 * @property {number} [read] the counter value that the caller read
 * @property {'accepted' | 'rejected' | 'unknown'} [write] the outcome of writing the incremented value
 */

/** A clock shared by all processes on this machine, in ms. */
export const clock = () => Number(process.hrtime.bigint()) / 1e6;

/**
 * Records how long a holder could be certain of its lock. It relies only on the handle, so the record tests the handle
 * too. The clock is always read before the handle: a process that is paused between the two reads then understates its
 * hold, and never overstates it.
 */
export class CriticalSection {
  /** @type {number | undefined} */
  #lostAt;
  #deadline = 0;

  /**
   * @param {import('nestjs-redis-lock').LockHandle} lock
   * @param {string} who
   */
  constructor(lock, who) {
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

  /**
   * Ends the section, before the lock is released.
   *
   * @param {Pick<HoldRecord, 'asked' | 'read' | 'write' | 'permits' | 'limit'>} [more]
   * @returns {HoldRecord}
   */
  end(more) {
    const { lock, who, from } = this;
    const at = clock();
    const until = lock.held ? at : Math.max(from, Math.min(at, this.#lostAt ?? at, this.#deadline));
    return { key: lock.key, token: lock.fencingToken, who, from, until, ...more };
  }
}
