import type { LockHandle } from 'nestjs-redis-lock';
import { LONG_WAIT_MS, wasToBeExpected, type Caller } from './caller.js';
import { KeyRecord } from './key-record.js';
import { KEYS, limitOf, permitsOf, type Key } from './kinds.js';
import { COMMAND_TIMEOUT_MS } from './world.js';

/** How late something may be on a busy machine, in ms. */
export const LATE_MS = 3_000;

/** A lock that a caller has, until it is released. */
export interface Holding {
  readonly caller: Caller;
  readonly handle: LockHandle;
  readonly token: number;
  /** How many permits it takes; a writer that is downgraded keeps one. */
  permits: number;
  /** Of a nested call: it entered a lock that was held. */
  readonly entered: boolean;
}

/** Writes down what callers and handles say, and finds out when that breaks a rule. */
export class Ledger {
  readonly callers: Caller[] = [];
  readonly holdings = new Set<Holding>();
  /** Something went wrong between a client and its store: the order of arrival is not certain from now on. */
  disturbed = false;
  /** Commands of one client may have overtaken each other, because the server did not know the script of the first. */
  reordered = false;
  /** The test meddled with the store, or it was disturbed, so a message may never arrive. */
  meddled = false;
  /** A lease or a minHold ended by itself, which sends no message, so waiters find out by polling. */
  ended = false;
  private readonly keys = new Map<Key, KeyRecord>();
  /** The callers that got a lock while another one was ahead of them in the queue. */
  private readonly passed = new Map<Caller, { readonly name: string; readonly token: number }[]>();
  private readonly violations: string[] = [];
  private readonly lines: string[] = [];
  private readonly started = performance.now();
  private ticks = 0;

  /** Orders what happens. */
  tick(): number {
    return ++this.ticks;
  }

  note(line: string): void {
    this.lines.push(`${(performance.now() - this.started).toFixed(1).padStart(9)} ms  ${line}`);
  }

  violated(rule: string): void {
    this.note(`BROKEN: ${rule}`);
    this.violations.push(rule);
  }

  get waiting(): Caller[] {
    return this.callers.filter(({ state }) => state === 'waiting');
  }

  /** The administrator does something to a key, and learns the token of the lock that he takes away. */
  async meddle(key: Key, deed: () => Promise<number[] | void>): Promise<void> {
    this.meddled = true;
    const record = this.key(key);
    record.meddledAt = this.tick();
    record.meddling++;
    record.rest = undefined;
    const tokens = await deed();
    record.meddling--;
    record.meddledAt = this.tick();
    for (const token of tokens ?? []) record.doom(token);
    for (const rule of record.broken()) this.violated(rule);
  }

  obtained(caller: Caller, handle: LockHandle): Holding {
    const { key } = caller;
    const token = handle.fencingToken;
    const entered = caller.around?.token === token;
    const holding: Holding = { caller, handle, token, permits: permitsOf(key, caller.options), entered };
    this.note(`${caller.name} obtained ${key}, token ${token}${entered ? ', entered' : ''}`);
    if (!entered) this.checkObtained(holding);
    this.holdings.add(holding);
    this.checkExclusion();
    return holding;
  }

  refused(caller: Caller, error: unknown): void {
    const text = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    this.note(`${caller.name} refused: ${text}`);
    if (!wasToBeExpected(caller, error)) this.violated(`${caller.name} must not be refused with ${text}`);
  }

  released({ caller, token }: Holding, outcome: string, since: { readonly tick: number; readonly at: number }): void {
    const ms = performance.now() - since.at;
    this.note(`${caller.name} released: ${outcome}`);
    if (outcome !== 'released') this.ended = true;
    if (ms > COMMAND_TIMEOUT_MS + LATE_MS) this.violated(`the release of ${caller.name} took ${Math.round(ms)} ms`);
    const record = this.key(caller.key);
    const isMeddledWith = record.meddling > 0 || record.meddledAt > since.tick || record.isDoomed(token);
    // Of several holders each has a minHold of its own.
    if (outcome === 'kept' && !isMeddledWith && limitOf(caller.key) === 1) {
      record.rest = { token, until: Math.floor(token / 1000) + caller.options.minHold };
    }
  }

  /** @throws what was broken until now, with everything that happened. */
  check(): void {
    this.checkExclusion();
    this.checkOverdue();
    if (this.violations.length === 0) return;
    throw new Error(`${this.violations.join('\n')}\n\n${this.lines.slice(-120).join('\n')}`);
  }

  /** Those who say that they hold a key have no more permits together than there are. */
  private checkExclusion(): void {
    for (const key of KEYS) {
      const limit = limitOf(key);
      const holdings = [...this.holdings].filter(({ caller, handle }) => caller.key === key && handle.held);
      const holders = holdings.map(({ caller, token, permits, entered, handle }) => {
        const text = `${caller.name} (${permits} of ${limit}, ${token}, ${handle.remaining} ms left)`;
        return { token, permits: entered ? 0 : permits, text };
      });
      this.suspect(key, (record) => {
        const sure = holders.filter(({ token }) => !record.isDoomed(token));
        const isOver =
          sure.reduce((sum, { permits }) => sum + permits, 0) > limit ||
          (limit === 1 && new Set(sure.map(({ token }) => token)).size > 1);
        return isOver && `${key} has too many holders: ${sure.map(({ text }) => text).join(', ')}`;
      });
    }
  }

  private checkObtained({ caller, token, permits }: Holding): void {
    const { name, key } = caller;
    const known = this.key(key);
    const { lastToken, lastAloneToken, rest, meddledAt } = known;
    const isAlone = permits === limitOf(key);
    const isNew = !known.tokens.has(token);
    known.tokens.add(token);
    known.lastToken = Math.max(lastToken, token);
    if (isAlone) known.lastAloneToken = Math.max(lastAloneToken, token);
    // Permits that are passed on within a process have a token that was reserved before.
    const before = isAlone ? lastToken : lastAloneToken;
    this.suspect(key, (record) => {
      const isRight = isNew && (token > before || key === 'pool');
      return !isRight && !record.isDoomed(token) && `${name} got token ${token}, not above ${before}`;
    });
    // The clock of the store counts whole ms.
    if (rest && token > rest.token && token / 1000 < rest.until - 2) {
      this.violated(`${name} got ${key} ${rest.until - token / 1000} ms before minHold was over`);
    }
    this.checkOrder(caller, token, meddledAt);
  }

  /** Callers that are admitted together may be notified in any order; their tokens show which was first. */
  private checkOrder(caller: Caller, token: number, meddledAt: number): void {
    const { name, key, options } = caller;
    const isCalm = (waited: Caller): boolean => !this.disturbed && meddledAt < waited.beganAt;
    for (const first of this.passed.get(caller) ?? []) {
      if (first.token < token && isCalm(caller)) this.violated(`${first.name} overtook ${name}`);
    }
    if (!options.fair && options.wait !== 0) return;
    for (const other of this.waiting) {
      if (other.key !== key || !other.isBefore(caller, this.reordered) || !isCalm(other)) continue;
      this.passed.set(other, [...(this.passed.get(other) ?? []), { name, token }]);
    }
  }

  /** What looks broken may be excused by something that the administrator does at this moment. */
  private suspect(key: Key, rule: (record: KeyRecord) => string | false): void {
    const record = this.key(key);
    const broken = rule(record);
    if (!broken) return;
    if (record.meddling > 0) record.suspicions.push(rule);
    else this.violated(broken);
  }

  /** Checks that each caller that may no longer wait has been rejected. */
  private checkOverdue(): void {
    for (const caller of this.waiting) {
      const { options, abortedAt, since } = caller;
      const limit = options.wait === 0 ? 4 * COMMAND_TIMEOUT_MS : Math.min(options.wait, LONG_WAIT_MS);
      const late = performance.now() - Math.min(abortedAt ?? Infinity, caller.closedAt ?? Infinity, since + limit);
      if (late < LATE_MS || caller.isOverdue) continue;
      caller.isOverdue = true;
      this.violated(`${caller.name} still waits, ${Math.round(late)} ms too long`);
    }
  }

  private key(name: Key): KeyRecord {
    const record = this.keys.get(name) ?? new KeyRecord(name);
    this.keys.set(name, record);
    return record;
  }
}
