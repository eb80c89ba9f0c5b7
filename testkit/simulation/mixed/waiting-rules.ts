import type { LockHandle } from 'nestjs-redis-lock';
import type { Share } from '../callers.ts';
import { describe, isStillOurs, Violation } from '../ledger.ts';
import { tamperedKey } from '../tampering.ts';
import type { Node } from '../world/world.ts';
import type { MixedWorld } from './mixed-world.ts';
import { HARMLESS } from './plan.ts';

/** A call to acquire a lock; times are in ms of true time. */
export interface Call {
  name: string;
  node: Node;
  key: string;
  options: { wait: number; fair: boolean; minHold: number; maxWaiters?: number };
  /** The lock that a nested call runs in. */
  outer?: LockHandle;
  /** That lock, and those that it's nested in. */
  around: LockHandle[];
  share: Share;
  /** The most calls of its node that have waited for its key at once, besides itself. */
  peers: number;
  /** Whether another call has wanted or held its key meanwhile. */
  hasRival?: boolean;
  /** The call's sequence number. */
  number: number;
  calledAt: number;
  /** How many calls had been made when the store confirmed that this one was queued. */
  queuedAfter?: number;
  isIdempotent: boolean;
  /**
   * Whether it took its place among its node's callers of a plain lock when it was made. A nested call doesn't, nor
   * does an idempotent call that first reads its result.
   */
  isInLine?: boolean;
  /**
   * When it began to count for `maxWaiters`. An idempotent call may only be fetching its result, until the store says
   * that the key is held.
   */
  waitsAfter?: number;
  waitedUntil?: number;
  /** The calls of its node that counted for `maxWaiters` when it was made. */
  ahead: Call[];
  lock?: LockHandle;
  abortedAt?: number;
  /** Later calls that got the lock first. */
  passedBy: { name: string; token: number }[];
}

export const COMMAND_TIMEOUT_MS = 500;

/** A caller with this `wait` must get its lock. */
export const LONG_WAIT_MS = 50_000;

/** How late a few timers in a row can fire, in ms. */
const TIMERS_MS = 10;

/** How much longer than `wait` a caller gets whose turn has come, in ms. */
const GRACE_MS = 250;

/** How long a cooldown, a backoff or the release of an abandoned attempt takes at most, in ms. */
const AFTERMATH_MS = 150;

/** Checks the order in which callers acquire, why they are rejected, and how long they wait. */
export class WaitingRules {
  waiting = new Set<Call>();
  calls = 0;
  /** The locks that callers haven't released yet. */
  held = new Map<LockHandle, Call['node']>();
  /** Whether a lease or a cooldown ran out, which waiters only learn by polling. */
  hasExpiries = false;
  /** When each closed node began to shut down. */
  closedAt = new Map<Call['node'], number>();
  world: MixedWorld;
  /** When each key last had a holder, or no waiter. */
  #progressAt = new Map<string, number>();
  /** The calls that wait or hold. */
  #open = new Set<Call>();
  /** When the ended calls for each key are out of the way, unless there was a fault. */
  #freeAt = new Map<string, number>();
  /** When the latest fault of each node's store ends, by the node's name. */
  #hinderedUntil = new Map<string, number>();

  constructor(world: MixedWorld) {
    this.world = world;
  }

  /** How long a free lock may take to reach a waiter, and unused keys to disappear, in ms. */
  get stallMs() {
    const { POLL_CAP_MS } = this.world.library.port;
    const isDisturbed = this.#hinderedUntil.size > 0 || this.#faults.some(({ kind }) => !HARMLESS.includes(kind));
    if (!isDisturbed && !this.hasExpiries) return POLL_CAP_MS - 100;
    return Math.max(0, this.#faultsEnd - this.world.scheduler.now) + POLL_CAP_MS + AFTERMATH_MS;
  }

  /** The nodes that closed during a fault, and when. */
  get closedInFault() {
    return [...this.closedAt].filter(([node, at]) => this.isHindered(node, at));
  }

  called(call: Call) {
    const rivals = [...this.#open].filter(({ key }) => key === call.key);
    call.hasRival = rivals.length > 0 || call.calledAt < (this.#freeAt.get(call.key) ?? 0);
    for (const rival of rivals) rival.hasRival = true;
    const peers = rivals.filter((rival) => rival.node === call.node && this.waiting.has(rival));
    for (const each of [call, ...peers]) each.peers = Math.max(each.peers, peers.length);
    call.ahead = peers.filter(({ waitsAfter = Infinity }) => waitsAfter < call.calledAt);
    this.#open.add(call);
    this.waiting.add(call);
  }

  stoppedWaiting(call: Call) {
    if (this.waiting.delete(call)) call.waitedUntil = this.world.scheduler.now;
  }

  ended(call: Call) {
    this.#open.delete(call);
    const freeAt = this.world.scheduler.now + call.options.minHold + TIMERS_MS;
    this.#freeAt.set(call.key, Math.max(this.#freeAt.get(call.key) ?? 0, freeAt));
  }

  /** Called when a node's store drops or delays something. */
  hindered(name: string, ms: number) {
    this.#hinderedUntil.set(name, Math.max(this.#hinderedUntil.get(name) ?? 0, this.world.scheduler.now + ms));
  }

  /** Whether a node's store has had a fault since a time. */
  isHindered({ name }: Call['node'], since: number) {
    return Math.max(this.#hinderedUntil.get(name) ?? -Infinity, this.#cutUntil) + AFTERMATH_MS >= since;
  }

  /** When a release must have ended. */
  releaseDeadline(node: Call['node'], startedAt: number) {
    // A client that closes drops its timeouts, so a release that is under way waits for the store's reply.
    const replyAt = this.closedAt.has(node) ? (this.world.storeOf(node).releaseEndedAt ?? 0) : 0;
    return Math.max(startedAt + COMMAND_TIMEOUT_MS, replyAt) + TIMERS_MS;
  }

  /** Checks fairness by token, because callers that are admitted together may be notified in any order. */
  acquired(call: Call, lock: LockHandle) {
    const token = lock.fencingToken;
    call.lock = lock;
    const { name, key, options, outer } = call;
    this.#progressAt.set(key, this.world.scheduler.now);
    if (outer?.fencingToken === token) return;
    const first = call.passedBy.find((other) => other.token < token);
    if (first && !this.#mayLosePlace(call)) this.#broken('fairness', `${first.name} overtook ${name}`);
    this.#checkMaxWaiters(call);
    if (!options.fair && !outer && call.share.limit === 1) this.#checkLocalQueue(call, token);
    if (!options.fair && options.wait !== 0) return;
    for (const other of this.waiting) {
      if (other.key === key && this.#isAhead(other, call)) other.passedBy.push({ name, token });
    }
  }

  #checkMaxWaiters({ name, node, calledAt, isInLine, ahead, options: { maxWaiters = Infinity } }: Call) {
    // One that was about to settle may already have left the queue.
    const waiters = ahead.filter(({ waitedUntil = Infinity }) => waitedUntil > calledAt + TIMERS_MS);
    if (!isInLine || waiters.length < Math.max(1, maxWaiters)) return;
    // An idempotent call that has left the queue may still be reading its result.
    if (waiters.some(({ isIdempotent }) => isIdempotent) && this.isHindered(node, calledAt)) return;
    this.#broken('maxWaiters', `${name} has waited behind ${waiters.length} callers of its process`);
  }

  /**
   * A node's callers of a plain lock share one place in the store, unless they're fair. So they enter in order, and one
   * at a time even if the store has lost their lock.
   */
  #checkLocalQueue(call: Call, token: number) {
    const { name, node, key } = call;
    for (const other of this.#open) {
      if (other === call || other.node !== node || other.key !== key || other.options.fair || other.outer) continue;
      // The first attempt of an idempotent call is a command of its own, which a fault lets later ones overtake.
      const mayBeReordered = this.#hasLostScripts || this.isHindered(node, Math.min(call.calledAt, other.calledAt));
      if ((call.isIdempotent || other.isIdempotent) && mayBeReordered) continue;
      if (other.lock && this.held.has(other.lock) && isStillOurs(other.lock)) {
        this.#broken('local overlap', `${name} has "${key}" beside ${other.name}`);
      }
      const isPassed = other.isInLine && other.number < call.number && this.waiting.has(other);
      if (isPassed && mayQueue(other) && mayQueue(call)) other.passedBy.push({ name, token });
    }
  }

  rejected(call: Call, error: unknown) {
    if (!this.#isExpected(call, error)) this.#broken('error', `${call.name} gets ${describe(error)}`);
  }

  /** Looks for calls that should have settled by now. */
  checkDeadlines() {
    const { now } = this.world.scheduler;
    for (const key of this.world.mixed.keys) {
      const isWanted = [...this.waiting].some((call) => call.key === key);
      if (!isWanted || [...this.held.keys()].some((lock) => lock.key === key)) this.#progressAt.set(key, now);
    }
    for (const call of this.waiting) {
      const lateMs = now - this.#deadlineOf(call);
      if (lateMs > TIMERS_MS) this.#broken('liveness', `${call.name} waits ${lateMs.toFixed(0)} ms too long`);
      const freeMs = now - Math.max(this.#progressAt.get(call.key) ?? 0, this.#faultsEnd);
      if (freeMs > this.stallMs) this.#broken('liveness', `${call.name} waits, but nobody holds its lock`);
    }
  }

  #deadlineOf({ node, options: { wait }, outer, calledAt, isIdempotent, abortedAt = Infinity }: Call) {
    const isHindered = this.isHindered(node, calledAt);
    // A single attempt is retried after a fault.
    const waitMs = wait > 0 ? wait + GRACE_MS : isHindered ? 4 * COMMAND_TIMEOUT_MS : AFTERMATH_MS;
    // A nested call that gives up may be the last to leave the lock, and then releases it.
    const releaseMs = outer && isHindered ? COMMAND_TIMEOUT_MS : 0;
    // `wait` limits only the time in the queue. The read of a result is retried like a single attempt.
    const readMs = isIdempotent && isHindered ? 4 * COMMAND_TIMEOUT_MS : 0;
    return Math.min(calledAt + waitMs, abortedAt, this.closedAt.get(node) ?? Infinity) + releaseMs + readMs;
  }

  #isAhead(one: Call, other: Call) {
    if (one.queuedAfter === undefined) return false;
    const isInOrder = one.node === other.node && !this.#hasLostScripts;
    return (isInOrder ? one.number : one.queuedAfter) < other.number;
  }

  #isExpected(call: Call, error: unknown) {
    const { node, share, outer, calledAt, abortedAt } = call;
    const { wait, minHold, maxWaiters = Infinity } = call.options;
    const isCrowded = call.peers >= maxWaiters;
    // A fault of any node can leave a lock behind for a moment.
    const mayBeHeld = call.hasRival || calledAt < this.#faultsEnd + AFTERMATH_MS;
    // Re-entry sends a command only to restart a fixed lease, or for `minHold`.
    const extendsLease = call.around.some((lock) => minHold > 0 || !Reflect.get(lock, 'hold').settings.renew);
    const { library, scheduler } = this.world;
    const expected: Record<string, boolean> = {
      LOCK_BUSY: mayBeHeld && (wait === 0 || isCrowded),
      LOCK_TIMEOUT: mayBeHeld && wait < LONG_WAIT_MS && scheduler.now - calledAt >= wait - 2,
      LOCK_ABORTED: abortedAt !== undefined,
      LOCK_SHUTDOWN: this.closedAt.has(node),
      // A nested call asked for an upgrade, or for more permits than exist.
      LOCK_ARGUMENT: call.around.map(permitsOf).some((held) => share.permits > Math.max(held, share.limit - held)),
      // An idempotent call can lose its lock while it looks for a result, before its work.
      LOCK_LOST: call.isIdempotent ? this.#mayLosePlace(call) || this.closedAt.has(node) : outer?.lost !== undefined,
      // A caller with a long wait and a place in the queue retries instead.
      LOCK_UNAVAILABLE: this.isHindered(node, calledAt) && (wait < LONG_WAIT_MS || isCrowded || extendsLease),
    };
    return library.isLockError(error) && expected[error.code];
  }

  /** Whether a fault of its own node or key may have cost a call its place or its grant. */
  #mayLosePlace({ node, key, calledAt }: Call) {
    const { plan } = this.world;
    return (
      this.isHindered(node, calledAt) ||
      this.#faults.some(
        ({ kind, at, pick }) => !HARMLESS.includes(kind) && at >= calledAt && tamperedKey(plan, pick) === key,
      )
    );
  }

  /** When a grant lapses whose message the latest cut connection has lost. */
  get #cutUntil() {
    const cut = this.#faults.findLast(({ kind }) => kind === 'cut');
    return (cut?.at ?? -Infinity) + this.world.library.port.GRANT_CONFIRM_MS;
  }

  /** When the faults between the nodes and their stores stop keeping keys locked. */
  get #faultsEnd() {
    const { plan, library } = this.world;
    // A client that closes during a fault can't resend its releases, so its locks and grants stay until they expire.
    const leaseMs = Math.max(library.port.GRANT_CONFIRM_MS, ...plan.ttls);
    const expiries = this.closedInFault.map(
      ([{ name }, at]) => Math.max(at, this.#hinderedUntil.get(name) ?? 0) + leaseMs,
    );
    return Math.max(this.#cutUntil, ...this.#hinderedUntil.values(), ...expiries);
  }

  /** If the server has lost a script, the client resends the command, which then arrives after later ones. */
  get #hasLostScripts() {
    return this.#faults.some(({ kind }) => kind === 'server forgets scripts');
  }

  get #faults() {
    return this.world.plan.faults.filter(({ at }) => at <= this.world.scheduler.now);
  }

  #broken(kind: string, what: string) {
    this.world.violated(new Violation(kind, what));
  }
}

/** Whether a call makes more than a single attempt. */
function mayQueue({ options: { wait, maxWaiters } }: Call) {
  return wait > 0 && maxWaiters !== 0;
}

/** The permits of a lock's hold, which a downgrade lowers. */
function permitsOf(lock: LockHandle) {
  return Number(Reflect.get(lock, 'hold').share?.permits ?? 1);
}
