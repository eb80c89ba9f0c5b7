import type { Moment } from '../shared/clock.js';
import { LINGER_MS } from '../shared/deadlines.js';
import type { Notices } from '../shared/warnings.js';
import { time } from '../shared/time.js';
import type { Standby, StandbyLease, WatchedLease } from '../engine/holding/standby.js';
import type { Login } from '../store/redis/ioredis/login.js';
import type { ClientSource } from './messages.js';
import { FIELD, type Slot } from './slots.js';
import { StandbyThread } from './standby-thread.js';
import { detailsOf } from '../shared/lock.errors.js';

/**
 * The event loop counts as blocked after this long without a heartbeat, in ms. While a lock is held, the watchdog sends
 * one every `LINGER_MS`.
 */
const BLOCKED_MS = 3 * LINGER_MS;

/** Connects one client to the standby thread. If the thread can't run, this warns once, and locks work without it. */
export class ClientStandby implements Standby {
  private joined: { readonly thread: StandbyThread; readonly client: number } | undefined;
  private isDisabled = false;

  /** @param sourceOf returns undefined if there is nothing that another thread could connect to. */
  constructor(
    private readonly sourceOf: () => ClientSource | undefined,
    private readonly warnings: Notices,
    private readonly logins: readonly (Login | undefined)[] = [],
  ) {}

  start(): void {
    if (this.joined || this.isDisabled) return;
    try {
      const source = this.sourceOf();
      if (!source) throw new Error('the thread only supports "connection" and "nodes"');
      this.joined = StandbyThread.join(source, this.logins, (failure) => this.giveUp(failure));
    } catch (error) {
      this.giveUp(error);
    }
  }

  watch({ key, member, token, share }: WatchedLease): StandbyLease | undefined {
    // The last heartbeat may be old, because there are none while no lock is held.
    this.heartbeat();
    const { thread, client } = this.joined ?? {};
    const slot = thread?.slotFor(JSON.stringify({ client, key, member, token, share }));
    return thread && slot && new SlotLease(thread, slot);
  }

  heartbeat(): void {
    if (!this.joined) return;
    const { silentMs, renewals } = this.joined.thread.heartbeat();
    if (silentMs < BLOCKED_MS || renewals === 0) return;
    this.warnings.warn(
      'EVENT_LOOP_BLOCKED',
      `The event loop was blocked for about ${Math.round(silentMs / 1_000)} s. The watchdog thread renewed locks ` +
        'in the meantime, up to "maxBlocked" and "maxHold", but their signals could not fire.',
    );
  }

  async close(): Promise<void> {
    const { joined } = this;
    this.joined = undefined;
    this.isDisabled = true;
    await joined?.thread.leave(joined.client);
  }

  private giveUp(reason: unknown): void {
    if (this.isDisabled) return;
    this.isDisabled = true;
    this.joined = undefined;
    this.warnings.warn(
      'WATCHDOG_UNAVAILABLE',
      'The watchdog thread is unavailable, so a blocked event loop can lose locks: ' + detailsOf(reason),
    );
  }
}

class SlotLease implements StandbyLease {
  private isHeld = false;
  /** The slot's state when the lease ended. The slot may belong to another lease by now. */
  private last: { readonly until: Moment | undefined; readonly isGone: boolean } | undefined;

  constructor(
    private readonly thread: StandbyThread,
    private readonly slot: Slot,
  ) {}

  get until(): Moment | undefined {
    if (this.last) return this.last.until;
    const until = this.slot.get(FIELD.until);
    if (until === 0) return undefined;
    return { monotonic: until - time.machineNow() + time.now(), wall: this.slot.get(FIELD.untilWall) };
  }

  get isGone(): boolean {
    return this.last?.isGone ?? this.slot.isGone;
  }

  set(lateMs: number, leaseMs: number, maxHoldMs: number): void {
    const at = time.machineNow();
    this.slot.set(FIELD.ends, at + 2 * lateMs);
    this.slot.set(FIELD.late, at + lateMs);
    this.slot.set(FIELD.maxHold, at + maxHoldMs);
    this.slot.set(FIELD.leaseMs, leaseMs);
    if (this.isHeld) return;
    this.isHeld = true;
    this.slot.hold();
    this.thread.checkBy(at + lateMs);
  }

  end(): void {
    if (this.last) return;
    this.last = { until: this.until, isGone: this.isGone };
    this.thread.releaseSlot(this.slot);
  }
}
