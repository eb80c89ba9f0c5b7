import type { LockError, LockHandle } from 'nestjs-redis-lock';
import { OPERATIONS } from './operations.ts';
import { ALONE, describe, handleLeasedAt, isStillOurs, Violation, type Section } from './ledger.ts';
import { EVENT } from './events.ts';
import type { Node, World } from './world/world.ts';

export type Share = Pick<Section, 'permits' | 'limit' | 'isEntered'>;

/** How long callers wait, in ms. */
export const WAITS = [50, 500, 5_000, 5_000, 30_000];

/** One caller in a process. It acquires locks one after another and works while holding them. */
export class Caller {
  /** A lock that a listener has released during the work. */
  releasedEarly: LockHandle | undefined;
  world: World;
  node: Node;
  name: string;
  random;

  constructor(world: World, node: Node, name: string) {
    this.world = world;
    this.node = node;
    this.name = name;
    this.random = world.random;
  }

  get client() {
    return this.node.client;
  }

  async live() {
    const { world, node } = this;
    node.busy.add(this.name);
    while (!world.isOver && !this.isGone) {
      if (!(await this.do(async () => this.act()))) await world.sleep(1 + this.random() * 20);
      if (this.random() < 0.3) await world.sleep(this.random() * 10);
      if (world.plan.aimed) await world.sleep(this.random() * world.plan.aimed.paceMs);
    }
    node.busy.delete(this.name);
  }

  /** Runs an action that may reject, and returns whether it succeeded. */
  async do(act: () => Promise<void>) {
    const calledAt = this.world.scheduler.now;
    try {
      await act();
      return true;
    } catch (error) {
      this.#refused(error, calledAt);
      return false;
    }
  }

  /** Whether the caller's process is shutting down or has crashed. */
  get isGone() {
    return !this.world.nodes.includes(this.node);
  }

  /** @param calledAt in ms of true time */
  #refused(error: unknown, calledAt: number) {
    const { world } = this;
    const { isLockError } = world.library;
    const isKnown = isLockError(error) && error.code !== 'LOCK_ARGUMENT';
    world.note(
      EVENT.refusal,
      () => `${this.name} gets nothing: ${error instanceof Error ? error.message : String(error)}`,
    );
    if (!isKnown) world.violated(new Violation('error', `${this.name} gets ${describe(error)}`));
    else if (error.code === 'LOCK_TIMEOUT')
      world.ledger.timedOut(this.name, error.key, Reflect.get(error, 'waitedMs'), world.plan.ttls);
    else if (this.#lacksCause(error, calledAt)) {
      world.violated(new Violation('error', `nothing is wrong, but ${this.name} gets ${describe(error)}`));
    }
  }

  /** @param calledAt in ms of true time */
  #lacksCause({ code, key, message }: LockError, calledAt: number) {
    const { recovery, ledger, isClosing } = this.world;
    // A client that closes also cuts off the commands that it doesn't wait for, such as a forced release.
    if (this.isGone || isClosing) return false;
    // On Redlock, a forced release between the two rounds of an attempt fails it.
    if (message.includes('when its token was written') && ledger.wasForcedSince(key, calledAt)) return false;
    return code === 'LOCK_SHUTDOWN' || (code === 'LOCK_UNAVAILABLE' && recovery.isCalmSince(calledAt));
  }

  /** Performs one operation. */
  async act() {
    const { plan } = this.world;
    const ttl = this.any(plan.ttls);
    const key = plan.keys > 1 && this.random() < 0.5 ? 'b' : 'a';
    await OPERATIONS[this.any(plan.operations)](this, { key, ttl, options: { ttl, wait: this.any(WAITS) } });
  }

  work() {
    return this.world.sleep(this.random() * (this.world.plan.aimed?.paceMs ?? 3));
  }

  any<T>(all: readonly T[]): T {
    return all[Math.floor(this.random() * all.length)] as T;
  }

  /** Works under a lock, and releases it. */
  async hold(acquiring: Promise<LockHandle | null>, share?: Share, work?: (lock: LockHandle) => Promise<unknown>) {
    const lock = await acquiring;
    if (!lock) return;
    try {
      await this.criticalSection(lock, share, work);
    } finally {
      await lock.release();
    }
  }

  /** Runs a critical section and records it in the ledger. */
  async criticalSection(lock: LockHandle, share: Share = ALONE, work?: (lock: LockHandle) => Promise<unknown>) {
    const { world, name } = this;
    const { machine, plan } = world;
    const isHeld = () => lock !== this.releasedEarly && isStillOurs(lock);
    if (!isHeld()) world.violated(new Violation('not held', `${name} gets "${lock.key}", but lacks a key`));
    const sections = [...lock.fencingTokens].map(([key, token]) => {
      world.note(token, () => `${name} has "${key}", token ${token}`);
      const leasedAt = () => handleLeasedAt(machine, lock, key);
      return world.ledger.enter({ key, who: name, machine, token, ...share, isHeld, leasedAt });
    });
    try {
      if (work) await work(lock);
      else if (this.random() < (plan.aimed ? 0.7 : 0.3)) await this.work();
    } finally {
      for (const section of sections) {
        // Reading `lock.held` could notice a loss, and a trace must not change the history.
        world.note(
          section.token + 1,
          () =>
            `${name} is done with "${section.key}", ${JSON.parse(JSON.stringify(lock)).held ? 'still held' : 'lost'}`,
        );
        world.ledger.leave(section);
      }
    }
  }
}
