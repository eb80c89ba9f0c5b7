import type { LockHandle } from 'nestjs-redis-lock';
import type { Machine } from './world/machine.ts';
import type { Scheduler } from './world/scheduler.ts';

/** A caller's time in its critical section. */
export interface Section {
  key: string;
  who: string;
  machine: Machine;
  token: number;
  /** How many permits the caller holds. */
  permits: number;
  /** The total number of permits. */
  limit: number;
  /** Whether the caller re-entered or joined a held lock, and so shares its token. */
  isEntered?: boolean;
  /** Whether the caller's handle reports the lock as held. */
  isHeld: () => boolean;
  /** When its current lease was asked for, in ms of true time. */
  leasedAt?: () => number;
}

interface KeyRecord {
  inside: Section[];
  /** The section with the highest token, by number of permits. */
  highest: Map<number, Section>;
  /** In ms of the server's clock. */
  cooldownUntil: number;
  /** The earliest end of the cooldown, in ms of true time. */
  closedUntil: number;
  /** The highest token that a forced release may have taken away. */
  forcedUpTo: number;
  /** When the latest one ran, in ms of true time. */
  forcedAt: number;
  /** When a caller last left its critical section, in ms of true time. */
  leftAt: number;
}

/**
 * How long a key may appear free while a caller waits for it, in ms. This covers a dead holder's lease of 10 s,
 * followed by grants to dead waiters.
 */
const FREE_MS = 18_000;

/** The share of a plain lock. */
export const ALONE = { permits: 1, limit: 1 };

/** The share of a caller that re-enters or joins a held lock. */
export const ENTERED = { ...ALONE, isEntered: true };

/** A broken rule. */
export class Violation extends Error {
  kind: string;

  constructor(kind: string, what: string) {
    super(`${kind}: ${what}`);
    this.kind = kind;
  }
}

/**
 * Checks each step of a run against true time. It applies the rules of `testkit/history/history.ts`, which checks
 * the histories of real processes.
 */
export class Ledger {
  /** The number of acquisitions. */
  acquired = 0;
  /**
   * Locks with tokens below this may have been lost legitimately, in a failover or because the server's clock jumped
   * past their leases. See docs/guarantees.md.
   */
  lostBelow = 0;
  /** When that last happened, in ms of true time. */
  #lostAt = 0;
  /** When the latest refusal of writes or aimed fault ends, in ms of true time. */
  hinderedUntil = -Infinity;
  scheduler: Scheduler;
  found: (violation: Violation) => void;
  #keys = new Map<string, KeyRecord>();

  constructor(scheduler: Scheduler, found: (violation: Violation) => void) {
    this.scheduler = scheduler;
    this.found = found;
  }

  enter(section: Section) {
    this.acquired++;
    const record = this.#of(section.key);
    if (section.isHeld()) this.#judge(section, record);
    record.inside.push(section);
    return section;
  }

  leave(section: Section) {
    const record = this.#of(section.key);
    const index = record.inside.indexOf(section);
    if (index >= 0) record.inside.splice(index, 1);
    record.leftAt = this.scheduler.now;
  }

  /**
   * Checks that a caller didn't time out on a key that had long been free.
   *
   * @param ttls the leases that callers ask for, in ms
   */
  timedOut(who: string, key: string, waitedMs: number, ttls: number[]) {
    const { inside, leftAt } = this.#of(key);
    const freeMs = Math.min(waitedMs, this.scheduler.now - Math.max(leftAt, this.hinderedUntil));
    if (inside.length > 0 || freeMs < FREE_MS + Math.max(10_000, ...ttls) - 10_000) return;
    this.found(new Violation('liveness', `${who} waited for "${key}", which nobody had for ${freeMs.toFixed(0)} ms`));
  }

  /** Removes the holders that ran on a crashed machine. */
  forget(dead: Machine) {
    for (const record of this.#keys.values()) {
      record.inside = record.inside.filter(({ machine }) => machine !== dead);
      record.leftAt = this.scheduler.now;
    }
  }

  /** Records that the key must stay locked until a time, in ms of the server's clock. */
  startCooldown(key: string, until: number) {
    this.#of(key).cooldownUntil = until;
  }

  /** Likewise in ms of true time, for where tokens don't tell the time. */
  keepClosed(key: string, until: number) {
    this.#of(key).closedUntil = until;
  }

  /** @param token locks with a smaller token may be lost */
  allowLoss(token: number) {
    this.lostBelow = token;
    this.#lostAt = this.scheduler.now;
    this.forgetCooldowns();
  }

  /**
   * @param token the highest that was issued before the forced release
   * @param delayMs until it takes effect
   */
  force(key: string, token: number, delayMs = 0) {
    const record = this.#of(key);
    record.forcedUpTo = Math.max(record.forcedUpTo, token);
    record.forcedAt = this.scheduler.now + delayMs;
    record.cooldownUntil = record.closedUntil = 0;
  }

  /**
   * Whether a fault or an operator may have taken a lock away. A holder finds that out when it renews, so a lease that
   * was asked for afterwards has no excuse, whatever its token.
   *
   * @param leasedAt in ms of true time
   */
  mayBeLost(key: string, token: number, leasedAt = -Infinity) {
    const { forcedUpTo, forcedAt } = this.#of(key);
    // In memory, a lease and its loss can fall on the same instant.
    const at = leasedAt - 1;
    return (token < this.lostBelow && at < this.#lostAt) || (token <= forcedUpTo && at < forcedAt);
  }

  /** @param time in ms of true time */
  wasForcedSince(key: string, time: number) {
    return this.#of(key).forcedAt > time;
  }

  forgetCooldowns() {
    for (const record of this.#keys.values()) record.cooldownUntil = record.closedUntil = 0;
  }

  #judge(section: Section, { inside, highest, cooldownUntil, closedUntil }: KeyRecord) {
    const { key, token, permits, limit, isEntered = false } = section;
    if (this.mayBeLost(key, token, section.leasedAt?.())) return;
    let taken = permits;
    for (const other of inside) {
      if (other.token === token && (section.isEntered || other.isEntered)) continue;
      if (this.mayBeLost(key, other.token, other.leasedAt?.())) continue;
      if (this.scheduler.as(other.machine, other.isHeld)) taken += other.permits;
    }
    if (taken > limit) {
      const others = inside.filter((other) => this.scheduler.as(other.machine, other.isHeld)).map(nameOf);
      this.found(
        new Violation(
          'overlap',
          `${nameOf(section)} has "${key}" while ${others.join(' and ')} still ${others.length > 1 ? 'have' : 'has'} it`,
        ),
      );
    }
    for (const [theirs, other] of highest) {
      const isLater = token > other.token || (token === other.token && isEntered);
      // A failover can bring back a hold that others then join, after later holders have come and gone.
      const isUndone = isEntered && other.token < this.lostBelow;
      if (theirs + permits <= limit || isLater || isUndone) continue;
      this.found(
        new Violation('order', `${nameOf(section)} has "${key}" after ${nameOf(other)}, whose token is not smaller`),
      );
    }
    const earlyMs = Math.max(cooldownUntil - token / 1_000, closedUntil - this.scheduler.now);
    if (earlyMs > 2 && !isEntered)
      this.found(new Violation('minHold', `${nameOf(section)} has "${key}" ${earlyMs} ms too early`));
    if (token > (highest.get(permits)?.token ?? 0)) highest.set(permits, section);
  }

  #of(key: string) {
    let record = this.#keys.get(key);
    if (!record) {
      const times = { cooldownUntil: 0, closedUntil: 0, forcedAt: 0, leftAt: 0 };
      this.#keys.set(key, (record = { inside: [], highest: new Map(), forcedUpTo: 0, ...times }));
    }
    return record;
  }
}

function nameOf({ who, token }: Section) {
  return `${who} (token ${token})`;
}

/** Like `lock.held`, but doesn't mark the lock as lost if its lease has expired. */
export function isStillOurs(lock: LockHandle) {
  return remainingMsOf(lock) > 0;
}

/** Likewise for `remaining`. */
export function remainingMsOf(lock: LockHandle) {
  return (lock as unknown as { remainingMs: number }).remainingMs;
}

/** When a lease was last asked for at the earliest, in ms of true time. */
export function leasedAtOf(machine: Machine, lease: { from: { monotonic: number } }) {
  return machine.timeOf(lease.from.monotonic) - machine.sleptMs;
}

/**
 * Likewise for a handle.
 *
 * @param key which key of a list
 */
export function handleLeasedAt(machine: Machine, lock: LockHandle, key: string = lock.key) {
  const handles = Reflect.get(lock, 'handles') ?? [lock];
  return leasedAtOf(machine, handles[lock.keys.indexOf(key)].hold.lease);
}

export function describe(error: unknown) {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
