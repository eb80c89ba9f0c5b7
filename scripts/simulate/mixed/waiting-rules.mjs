import { describe, Violation } from '../ledger.mjs';
import { HARMLESS } from './plan.mjs';

/**
 * @typedef {object} Call a call to acquire a lock; times are in ms of true time
 * @property {string} name
 * @property {import('../world/world.mjs').Node} node
 * @property {string} key
 * @property {{ wait: number, fair: boolean, maxWaiters?: number }} options
 * @property {import('nestjs-redis-lock').LockHandle} [outer] the lock that a nested call runs in
 * @property {number} number the call's sequence number
 * @property {number} calledAt
 * @property {number} [queuedAfter] how many calls had been made when the store confirmed that this one was queued
 * @property {number} [abortedAt]
 * @property {{ name: string, token: number }[]} passedBy later calls that got the lock first
 */

export const COMMAND_TIMEOUT_MS = 500;

/** A caller with this `wait` must get its lock. */
export const LONG_WAIT_MS = 50_000;

/** Checks the order in which callers acquire, why they are rejected, and how long they wait. */
export class WaitingRules {
  /** @type {Set<Call>} */
  waiting = new Set();
  calls = 0;
  /** The locks that callers haven't released yet. @type {Map<import('nestjs-redis-lock').LockHandle, Call['node']>} */
  held = new Map();
  /** Whether a lease or a cooldown ran out, which waiters only learn by polling. */
  hasExpiries = false;
  /** When each closed node began to shut down. @type {Map<Call['node'], number>} */
  closedAt = new Map();
  #progressAt = 0;

  /** @param {import('./mixed-world.mjs').MixedWorld} world */
  constructor(world) {
    this.world = world;
  }

  /** How long a free lock may take to reach a waiter, and unused keys to disappear, in ms. */
  get stallMs() {
    const { POLL_CAP_MS, GRANT_CONFIRM_MS } = this.world.library.port;
    if (!this.#isUndisturbedSince(0)) return GRANT_CONFIRM_MS + 3 * POLL_CAP_MS;
    return this.hasExpiries ? 2 * POLL_CAP_MS : POLL_CAP_MS - 100;
  }

  /**
   * Checks fairness by token, because callers that are admitted together may be notified in any order.
   *
   * @param {Call} call
   * @param {number} token
   */
  acquired(call, token) {
    const { name, key, options, outer } = call;
    this.#progressAt = this.world.scheduler.now;
    if (outer?.fencingToken === token) return;
    const first = call.passedBy.find((other) => other.token < token);
    if (first && this.#isUndisturbedSince(call.calledAt)) this.#broken('fairness', `${first.name} overtook ${name}`);
    if (!options.fair && options.wait !== 0) return;
    for (const other of this.waiting) {
      if (other.key === key && this.#isAhead(other, call)) other.passedBy.push({ name, token });
    }
  }

  /** @param {Call} call @param {unknown} error */
  rejected(call, error) {
    if (!this.#isExpected(call, error)) this.#broken('error', `${call.name} gets ${describe(error)}`);
  }

  /** Looks for calls that should have settled by now. */
  checkDeadlines() {
    const {
      scheduler: { now },
      isOver,
      mixed,
    } = this.world;
    if (this.held.size > 0 || this.waiting.size === 0 || (mixed.storeFaults > 0 && !isOver)) this.#progressAt = now;
    for (const { name, node, options, calledAt, abortedAt = Infinity } of this.waiting) {
      const lateMs = now - Math.min(calledAt + options.wait, abortedAt, this.closedAt.get(node) ?? Infinity);
      if (lateMs > 4 * COMMAND_TIMEOUT_MS) this.#broken('liveness', `${name} waits ${lateMs.toFixed(0)} ms too long`);
      if (now - this.#progressAt > this.stallMs) this.#broken('liveness', `${name} waits, but nobody holds a lock`);
    }
  }

  /** @param {Call} one @param {Call} other */
  #isAhead(one, other) {
    if (one.queuedAfter === undefined) return false;
    // If the server has lost a script, the client resends the command, which then arrives after later ones.
    const isInOrder = one.node === other.node && !this.#faults.some(({ kind }) => kind === 'server forgets scripts');
    return (isInOrder ? one.number : one.queuedAfter) < other.number;
  }

  /** @param {Call} call @param {unknown} error */
  #isExpected({ node, key, options: { wait, maxWaiters }, outer, calledAt, abortedAt }, error) {
    const { library, scheduler } = this.world;
    /** @type {Record<string, boolean>} */
    const expected = {
      LOCK_BUSY: wait === 0 || maxWaiters !== undefined,
      LOCK_TIMEOUT: wait < LONG_WAIT_MS && scheduler.now - calledAt >= wait - 2,
      LOCK_ABORTED: abortedAt !== undefined,
      LOCK_SHUTDOWN: this.closedAt.has(node),
      // A nested call asked for an upgrade, or for more permits than exist.
      LOCK_ARGUMENT: outer !== undefined && (key === 'pool' || key === 'doc'),
      LOCK_LOST: outer?.lost !== undefined,
      // A caller with a long wait and a place in the queue retries instead.
      LOCK_UNAVAILABLE: wait < LONG_WAIT_MS || maxWaiters !== undefined || outer !== undefined,
    };
    return library.isLockError(error) && expected[error.code];
  }

  /**
   * Whether no harmful fault has occurred since a time. A cut connection counts for the rest of the run.
   *
   * @param {number} since
   */
  #isUndisturbedSince(since) {
    if (this.world.mixed.storeFaults > 0) return false;
    return this.#faults.every(({ kind, at }) => HARMLESS.includes(kind) || (kind !== 'cut' && at < since));
  }

  get #faults() {
    return this.world.plan.faults.filter(({ at }) => at <= this.world.scheduler.now);
  }

  /** @param {string} kind @param {string} what */
  #broken(kind, what) {
    this.world.violated(new Violation(kind, what));
  }
}
