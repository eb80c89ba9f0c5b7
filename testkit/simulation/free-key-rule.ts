import type { Hold } from '../../libs/redis-lock/src/engine/holding/hold.js';
import type { LockEngine } from '../../libs/redis-lock/src/engine/lock-engine.js';
import { Aftermath } from './aftermath.ts';
import { KEY } from './key-state.ts';
import { ALONE, Violation } from './ledger.ts';
import { PHASE } from './world/scheduler.ts';
import { coreOf } from './core-of.ts';
import type { Node, World } from './world/world.ts';

/** A hold, with its cooldown or `keep`; times are in ms of true time. */
interface Turn {
  hold: Hold;
  engine: LockEngine;
  beganAt: number;
  endedAt?: number;
}

/** Plans with batches are long, so they're checked less often while all is well. */
const CHECK_EVERY_MS = { usual: 10, batch: 250 };

/** The library's margin after a cooldown (30 ms), the delay of a Redlock hint (15 ms), and a few round trips. */
const LIMIT_MS = 50;

/** For how long a process hands a lease over. */
const HAND_OVER_MS = 50;

/** The longest delay of the default `backoff`. */
const BACKOFF_MS = 1_000;

/** A nested call that waits for its sibling has no outcome. */
const waitersOf = (engines: LockEngine[]) =>
  engines.flatMap((engine) => [...engine['requests']]).filter(({ outcome }) => outcome);

/**
 * Checks that, while nothing is wrong, no key lies free while callers wait for it. It looks into the engines, so that it
 * also sees the locks that elections, idempotent calls and locks on several keys take. In plans with batches, it also
 * checks that each lease is complete and has a caller, and resumes after each fault.
 */
export class FreeKeyRule {
  world: World;
  aftermath: Aftermath;
  #engines: LockEngine[] = [];
  #turns: Turn[] = [];
  /** The members that have held a lock. */
  #holders = new Set<string>();
  /** Since when each key has had room for its waiters, without admitting one. */
  #freeSince = new Map<string, number>();

  constructor(world: World) {
    this.world = world;
    this.aftermath = new Aftermath(world);
  }

  watch(node: Node) {
    if (!this.#applies) return;
    const { engine } = coreOf(node.client);
    this.aftermath.nodes.set(engine.instance, node);
    const keeper = engine['keeper'];
    const startHold = keeper.startHold.bind(keeper);
    keeper.startHold = (...args) => {
      const [{ settings }, lease] = args;
      // A lease lacks only its allowance for drift, and the time for which it was handed over.
      const isShort = lease.remainingMs < 0.99 * settings.ttlMs - LIMIT_MS - (lease.hold ? HAND_OVER_MS : 0);
      if (isShort && this.#hasBatches && !this.aftermath.isDegraded)
        this.world.violated(new Violation('ttl', `"${lease.key}" begins with ${lease.remainingMs} ms of its lease`));
      const lock = startHold(...args);
      this.#holders.add(lock.scope.hold.lease.member);
      this.#freeSince.delete(lock.key);
      if (this.#applies) this.#turns.push({ hold: lock.scope.hold, engine, beganAt: this.world.scheduler.now });
      return lock;
    };
    this.#engines.push(engine);
    if (this.aftermath.nodes.size === 1) this.#check();
  }

  get #hasBatches() {
    return this.world.plan.operations.includes('batch');
  }

  /** Without batches, the rule applies until the first fault. Tasks have rules of their own. */
  get #applies() {
    const { plan, scheduler, isClosing } = this.world;
    const { slow, lateGrants, aheadMs, mixed, operations, faults, task, redlockTask, deployments, aimed } = plan;
    const isDisturbed = slow || lateGrants || aheadMs || mixed?.storeFaults || operations.includes('interruption');
    const hasTask = task ?? redlockTask ?? deployments;
    return (
      !isDisturbed &&
      !hasTask &&
      !isClosing &&
      (this.#hasBatches || [...faults, ...(aimed?.volleys ?? [])].every(({ at }) => at > scheduler.now))
    );
  }

  #check() {
    if (!this.#applies) return;
    const { scheduler, environment } = this.world;
    const { now } = scheduler;
    this.#engines = this.#engines.filter(({ instance }) => this.aftermath.nodes.get(instance)?.machine.isAlive);
    this.#turns = this.#turns.filter((turn) => this.#engines.includes(turn.engine) && now < this.#endOf(turn));
    const free = this.aftermath.isRecovering ? new Map() : this.#freeKeys();
    this.#freeSince = new Map([...free.keys()].map((key) => [key, this.#freeSince.get(key) ?? now]));
    for (const [key, since] of this.#freeSince) {
      if (now - since <= LIMIT_MS + this.#redlockDelayOf(key)) continue;
      return this.world.violated(new Violation('free key', `"${key}" has ${free.get(key)} for ${now - since} ms`));
    }
    const pauseMs = CHECK_EVERY_MS[this.#hasBatches && free.size === 0 ? 'batch' : 'usual'];
    scheduler.schedule(environment, PHASE.arrival, now + pauseMs, () => this.#check());
  }

  /** The keys with permits that nobody uses, and what is wrong with each. */
  #freeKeys() {
    const { stray, excused, deadHead } = this.#leftovers();
    if (stray) return new Map([[KEY, `been held by ${stray.member} for no caller`]]);
    const waiting = waitersOf(this.#engines);
    const due = waitersOf(this.#engines.filter(({ instance }) => !this.aftermath.limits.excusesWaiters(instance)));
    const free = new Map(due.map(({ key }) => [key.text, 'had room for its waiters']));
    for (const text of free.keys()) {
      const taken = this.#taken(text) + excused;
      const shares = waiting.filter(({ key }) => key.text === text).map(({ settings }) => settings.share ?? ALONE);
      // Any of the waiters may be the next, and none may overtake it.
      if ([...shares, ...deadHead].some(({ permits, limit }) => taken + permits > limit)) free.delete(text);
    }
    return free;
  }

  /** What a healthy majority has for no caller: a holder without an excuse, the permits of those with one, and a waiter. */
  #leftovers() {
    const { aftermath } = this;
    const healthy = this.#hasBatches ? aftermath.healthy : [];
    const majority = Math.floor(this.world.servers.length / 2) + 1;
    const isUsed = (member: string) => this.#turns.some(({ hold }) => hold.lease.member === member);
    const unused = healthy.map((server) => aftermath.holdersOn(server).filter(({ member }) => !isUsed(member)));
    const strays = unused.flat().filter(({ isExcused }) => !isExcused);
    const taken = unused.map((holders) => holders.reduce((sum, each) => sum + (each.isExcused ? each.permits : 0), 0));
    return {
      stray: strays.find(({ member }) => strays.filter((other) => other.member === member).length >= majority),
      // The majority with the most room counts.
      excused: taken.sort((a, b) => a - b)[majority - 1] ?? 0,
      deadHead: healthy.flatMap((server) => aftermath.deadHeadOn(server) ?? []),
    };
  }

  /** When the waiters must know that a turn is over. */
  #endOf(turn: Turn) {
    const { link, minHoldMs, keepMs, settings } = turn.hold;
    if (link) return Infinity;
    turn.endedAt ??= this.world.scheduler.now;
    const cooldownAt = Math.min(turn.endedAt, turn.beganAt + this.#leadOf(turn));
    // The manual says that waiters find the end of such a holder's cooldown by polling.
    const needsPoll = (settings.waitMs === 0 || turn.engine.isShuttingDown) && minHoldMs + keepMs > 0;
    return (
      Math.max(cooldownAt + minHoldMs, turn.endedAt + keepMs) + (needsPoll ? this.world.library.port.POLL_CAP_MS : 0)
    );
  }

  /** How far a Redlock token was ahead of a majority's clocks, which puts off its cooldown, in ms. */
  #leadOf({ hold, beganAt }: Turn) {
    const { plan, servers } = this.world;
    if (plan.topology !== 'redlock') return 0;
    const leads = servers.map(({ machine }) => hold.lease.token / 1_000 - machine.wallAt(beganAt));
    return Math.max(0, leads.sort((a, b) => a - b)[Math.floor(leads.length / 2)] ?? 0);
  }

  /**
   * How much longer a key may lie free on Redlock, in ms. A waiter backs off if it was refused in favour of a member that
   * got no majority either, and once more if a fault has cost it its hint. A vote waits for a server that is slow.
   */
  #redlockDelayOf(key: string) {
    const { topology, aimed } = this.world.plan;
    if (topology !== 'redlock') return 0;
    const named = this.#engines.map((engine) => engine['queues'].find(key, undefined)?.diagnosis.holderFor()?.holder);
    const isSplit = named.some((member) => member?.includes('#') && !this.#holders.has(member));
    const roundMs = BACKOFF_MS + (this.aftermath.isDegraded ? (aimed?.nodeTimeout ?? 0) : 0);
    return (isSplit ? roundMs : 0) + (this.#hasBatches ? roundMs : 0);
  }

  /** How many permits of a key are in use. */
  #taken(key: string) {
    const turns = this.#turns.filter(({ hold }) => hold.key.text === key);
    return turns.reduce((sum, { hold }) => sum + (hold.lease.share ?? ALONE).permits, 0);
  }
}
