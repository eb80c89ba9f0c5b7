import type { LockHandle, LockOptions } from 'nestjs-redis-lock';
import { Caller, type Share } from '../callers.ts';
import { ALONE, describe, handleLeasedAt, isStillOurs, Violation } from '../ledger.ts';
import { PERMITS, READERS } from '../operations.ts';
import { LONG_WAIT_MS, type Call } from './waiting-rules.ts';
import { EVENT } from '../events.ts';
import type { MixedWorld } from './mixed-world.ts';

interface MixedRequest {
  key: string;
  share: Share;
  options: LockOptions & Call['options'];
}

/** What idempotent work throws, so that no result is stored. */
const FAILURE = new Error('The work has failed');

/** A caller that picks every option at random, and extends, downgrades and re-enters its locks. */
export class MixedCaller extends Caller {
  get #world() {
    return this.world as MixedWorld;
  }

  /** Makes identical calls in bursts, to cause local hand-overs. */
  override async act() {
    const request = this.#draw(this.any(this.#world.mixed.keys));
    await Promise.all(Array.from({ length: this.any([1, 1, 2, 4]) }, () => this.#call(request)));
    await this.world.sleep(this.any([1, 3, 10, 30, 80]));
  }

  #draw(key: string): MixedRequest {
    const { plan, mixed } = this.#world;
    const options = {
      ttl: this.any(plan.ttls),
      wait: this.random() < 0.5 ? LONG_WAIT_MS : this.any([0, 40, 300]),
      fair: this.random() < 0.5,
      renew: !mixed.expiries || this.random() < 0.75,
      minHold: mixed.expiries && this.random() < 0.2 ? 60 : 0,
      ...(this.random() < 0.4 && { maxWaiters: this.any([0, 1, 3]) }),
    };
    if (key === 'pool') {
      const take = this.any([1, 1, 1, 2, 3]);
      return { key, share: { permits: take, limit: PERMITS }, options: { ...options, permits: PERMITS, take } };
    }
    if (key !== 'doc') return { key, share: ALONE, options };
    const mode = this.random() < 0.25 ? 'write' : 'read';
    return { key, share: { permits: mode === 'write' ? READERS : 1, limit: READERS }, options: { ...options, mode } };
  }

  /** @param around the locks that the call runs in, innermost first */
  async #call(request: MixedRequest, around: LockHandle[] = []) {
    const [outer] = around;
    const world = this.#world;
    const { rules, scheduler } = world;
    const number = ++rules.calls;
    const name = `${this.name}, call ${number}`;
    const isIdempotent = Boolean(world.mixed.idempotent) && !outer && request.share === ALONE && this.random() < 0.4;
    const call: Call = {
      ...request,
      // A call that finds a result under its lock would start a cooldown that the rules can't see.
      ...(isIdempotent && { options: { ...request.options, minHold: 0 } }),
      isIdempotent,
      name,
      node: this.node,
      outer,
      around,
      number,
      calledAt: scheduler.now,
      peers: 0,
      passedBy: [],
      ahead: [],
    };
    world.note(
      EVENT.request,
      () =>
        `${name}${outer ? ', nested,' : isIdempotent ? ', idempotent,' : ''} wants "${call.key}" ${JSON.stringify(call.options)}`,
    );
    rules.called(call);
    const lock = await this.#acquire(call).catch((error) => rules.rejected(call, error));
    rules.stoppedWaiting(call);
    if (lock) await this.#work(call, request, lock);
    else if (!call.lock) world.note(EVENT.refusal, () => `${name} gets nothing`);
    rules.ended(call);
  }

  async #acquire(call: Call) {
    const { rules, scheduler } = this.#world;
    const { key, options, outer } = call;
    const controller = new AbortController();
    if (this.random() < 0.15) {
      void this.world.sleep(this.random() * this.any([3, 100, 2_000])).then(() => {
        if (!rules.waiting.has(call)) return;
        call.abortedAt = scheduler.now;
        controller.abort();
      });
    }
    const method = options.wait === 0 && this.random() < 0.5 ? 'tryAcquire' : 'acquire';
    const settings = { ...options, signal: controller.signal };
    const acquire = () =>
      call.isIdempotent ? this.#runIdempotent(call, settings) : this.client[method](key, settings);
    const store = this.#world.storeOf(this.node);
    const before = store.lastAcquire;
    const acquiring = outer ? outer.run(acquire) : acquire();
    // A fair caller sends its own command at once, and so does an idempotent call that needn't read its result first.
    const own = store.lastAcquire === before ? undefined : store.lastAcquire;
    call.isInLine = !outer && call.share === ALONE && (!call.isIdempotent || own !== undefined);
    if (call.isInLine && !call.isIdempotent) call.waitsAfter = -Infinity;
    own?.then(
      (reply) => {
        if (reply.status !== 'held') return;
        if (options.fair && reply.place?.listening) call.queuedAfter = rules.calls;
        if (call.isInLine) call.waitsAfter ??= scheduler.now;
      },
      () => undefined,
    );
    return acquiring;
  }

  /** Its work often fails, and its result expires soon, so that most calls on the key need the lock. */
  async #runIdempotent(call: Call, options: LockOptions) {
    const world = this.#world;
    const { ledger, rules, library } = world;
    const work = async (lock: LockHandle) => {
      rules.stoppedWaiting(call);
      const section = this.#enter(call, lock);
      await world.sleep(this.any([1, 10, 40]));
      ledger.leave(section);
      rules.held.delete(lock);
      if (!isStillOurs(lock)) rules.hasExpiries = true;
      if (this.random() < 0.5) throw FAILURE;
    };
    try {
      await this.client.idempotent(call.key, work, { ...options, keep: '20ms' });
    } catch (error) {
      const isLost = library.isLockError(error) && error.code === 'LOCK_LOST' && call.lock?.lost !== undefined;
      if (error !== FAILURE && !isLost) throw error;
    }
    return undefined;
  }

  #enter(call: Call, lock: LockHandle) {
    const world = this.#world;
    const { ledger, rules, machine } = world;
    const { key, share } = call;
    const token = lock.fencingToken;
    const isEntered = call.outer?.fencingToken === token;
    const permits = isEntered && share.limit > 1 ? 0 : share.permits;
    const isHeld = () => isStillOurs(lock);
    const leasedAt = () => handleLeasedAt(machine, lock);
    world.note(token, () => `${call.name} has "${key}", token ${token}`);
    const section = ledger.enter({
      ...share,
      key,
      who: call.name,
      machine,
      token,
      permits,
      isEntered,
      isHeld,
      leasedAt,
    });
    rules.acquired(call, lock);
    if (!isEntered) world.checkUnique(key, token);
    rules.held.set(lock, this.node);
    return section;
  }

  async #work(call: Call, request: MixedRequest, lock: LockHandle) {
    const world = this.#world;
    const { ledger, rules } = world;
    const { key } = request;
    const section = this.#enter(call, lock);
    const { permits } = section;
    // The nested call may outlive this lock.
    const nested = lock.held && this.random() < 0.15 ? this.#call(this.#draw(key), [lock, ...call.around]) : undefined;
    if (this.random() < 0.7) await world.sleep(this.random() < 0.03 ? 400 : this.any([1, 10, 40]));
    if (lock.held && this.random() < 0.15) await this.#tolerate(call, lock, lock.extend(this.any(world.plan.ttls)));
    if (lock.held && key === 'doc' && this.random() < 0.3) {
      // Readers may get in before the reply arrives.
      section.permits = Math.min(permits, 1);
      world.note(EVENT.downgrade, () => `${call.name} downgrades`);
      await Promise.all([
        this.#tolerate(call, lock, lock.downgrade(), permits < READERS || Boolean(nested ?? call.outer)),
        world.sleep(this.random() * 10),
      ]);
    }
    ledger.leave(section);
    rules.held.delete(lock);
    await this.#release(call, request, lock);
    await nested;
  }

  async #release({ name, outer }: Call, { key, share, options }: MixedRequest, lock: LockHandle) {
    const world = this.#world;
    const { ledger, rules, scheduler } = world;
    const [token, startedAt] = [lock.fencingToken, scheduler.now];
    const outcome = await lock.release();
    world.note(token + 1, () => `${name} releases "${key}": ${outcome}`);
    if (scheduler.now > rules.releaseDeadline(this.node, startedAt)) {
      world.violated(new Violation('liveness', `the release of ${name} outlasts the command timeout`));
    }
    if (outcome !== 'released') rules.hasExpiries = true;
    const isReleased = outcome === 'kept' || outcome === 'released';
    if (isReleased && options.minHold > 0 && !outer && share.limit === 1 && !ledger.mayBeLost(key, token)) {
      ledger.startCooldown(key, Math.floor(token / 1_000) + options.minHold);
    }
  }

  /**
   * Lets a change to a held lock fail for a cause.
   *
   * @param mayBeRefused a downgrade is for a reader, and while another call has the write lock too
   */
  async #tolerate({ name, node }: Call, lock: LockHandle, change: Promise<unknown>, mayBeRefused = false) {
    const { library, rules, scheduler } = this.#world;
    const since = scheduler.now;
    await change.catch((error) => {
      const expected: Record<string, boolean> = {
        LOCK_LOST: lock.lost !== undefined,
        // A client that closes doesn't wait for the reply to a change of a lock that it has given up.
        LOCK_UNAVAILABLE: rules.isHindered(node, since) || lock.lost?.reason === 'shutdown',
        LOCK_ARGUMENT: mayBeRefused,
      };
      if (!library.isLockError(error) || !expected[error.code])
        this.world.violated(new Violation('error', `${name} gets ${describe(error)}`));
    });
  }
}
