import type { Moment } from '../shared/clock.js';
import { LINGER_MS } from '../shared/deadlines.js';
import type { Notices } from '../shared/warnings.js';
import { time } from '../shared/time.js';
import type { ThreadLease, WatchdogThread, WatchedLease } from '../engine/holding/watchdog-thread.js';
import type { Login } from '../store/redis/login/login.js';
import { CHECK_MS, type ClientSource } from './messages.js';
import { FIELD, type Slot } from './slots.js';
import { SharedThread } from './shared-thread.js';
import { detailsOf } from '../shared/lock.errors.js';

/**
 * The event loop counts as blocked after this long without a heartbeat, in ms. While a lock is held, the watchdog sends
 * one every `LINGER_MS`.
 */
const BLOCKED_MS = 3 * LINGER_MS;

/** Locks share a heartbeat for this long, in ms, because one for each would cost too much. */
const HEARTBEAT_MS = 50;

/**
 * For a shorter lease, in ms, the thread connects in advance. With a longer one, there is time for that once its
 * renewal is late, so most processes never pay for the connection.
 */
const SHORT_LEASE_MS = 10_000;

interface Joined {
  readonly thread: SharedThread;
  readonly client: number;
  readonly tls: ClientSource['tls'];
}

/** Connects one client to the watchdog thread. If the thread can't run, locks work without it. */
export class ClientWatchdogThread implements WatchdogThread {
  private joined: Joined | undefined;
  private isDisabled = false;
  private isConnected = false;
  /** When the last heartbeat and the last TLS options were sent, on the monotonic clock. */
  private beatAt = -Infinity;
  private tlsAt = -Infinity;

  /**
   * @param sourceOf throws if there is nothing that another thread could connect to.
   * @param isRequired whether the app has asked for the thread. It then connects at once, and warns if it can't start.
   */
  constructor(
    private readonly sourceOf: () => ClientSource,
    private readonly isRequired: boolean,
    private readonly warnings: Notices,
    private readonly logins: readonly (Login | undefined)[] = [],
  ) {}

  get isAvailable(): boolean {
    return !this.isDisabled;
  }

  start(): void {
    if (this.joined || this.isDisabled) return;
    try {
      const source = this.sourceOf();
      const joined = SharedThread.join(source, this.logins, (failure, hasStarted) => this.giveUp(failure, hasStarted));
      this.joined = { ...joined, tls: source.tls };
      if (this.isRequired) this.connect(this.joined);
    } catch (error) {
      this.giveUp(error, false);
    }
  }

  /**
   * If the time ends before the thread has loaded, `health()` reports `'thread'`, although the thread may still fail.
   */
  async startWithin(timeoutMs: number): Promise<void> {
    this.start();
    const starting = this.joined?.thread.starting;
    if (!starting) return;
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve) => {
      timer = time.setTimeout(resolve, timeoutMs);
      void starting.then(resolve);
    });
    time.clearTimeout(timer);
  }

  watch(lease: WatchedLease, leaseMs: number, at: Moment): ThreadLease | undefined {
    const { joined } = this;
    if (!joined) return undefined;
    // The last heartbeat may be old, because there are none while no lock is held. Fake timers can set the clock back.
    if (Math.abs(at.monotonic - this.beatAt) >= HEARTBEAT_MS) this.heartbeat();
    if (leaseMs < SHORT_LEASE_MS) this.connect(joined);
    const slot = joined.thread.slotFor(joined.client, lease);
    return slot && new SlotLease(joined.thread, slot);
  }

  heartbeat(): void {
    if (!this.joined) return;
    this.beatAt = time.now();
    this.sendTls(this.joined);
    const { silentMs, renewals } = this.joined.thread.heartbeat();
    if (silentMs < BLOCKED_MS || renewals === 0) return;
    this.warnings.warn(
      'EVENT_LOOP_BLOCKED',
      `The event loop was blocked for about ${Math.round(silentMs / 1_000)} s. The watchdog thread renewed locks ` +
        'in the meantime, up to "maxBlocked" and "maxHold", but their signals could not fire.',
    );
  }

  close(): void {
    const { joined } = this;
    this.joined = undefined;
    this.isDisabled = true;
    joined?.thread.leave(joined.client);
  }

  private connect({ thread, client }: Joined): void {
    if (this.isConnected) return;
    this.isConnected = true;
    thread.post({ connect: client });
  }

  /**
   * The thread can't ask for a renewed certificate when it needs one, because this thread is blocked then. So while
   * locks are held, the TLS options are copied about once a second, which runs any getter among them.
   */
  private sendTls({ thread, client, tls }: Joined): void {
    if (tls.length === 0 || Math.abs(this.beatAt - this.tlsAt) < LINGER_MS / 2) return;
    this.tlsAt = this.beatAt;
    try {
      thread.post({ client, tls });
    } catch {
      // A getter has thrown, as while its file is replaced. The thread keeps the last certificate.
    }
  }

  private giveUp(reason: unknown, hasStarted: boolean): void {
    if (this.isDisabled) return;
    this.isDisabled = true;
    this.joined = undefined;
    if (!this.isRequired && !hasStarted) return;
    this.warnings.warn(
      'WATCHDOG_UNAVAILABLE',
      'The watchdog thread is unavailable, so a blocked event loop can lose locks: ' + detailsOf(reason),
    );
  }
}

class SlotLease implements ThreadLease {
  private isHeld = false;
  /** The slot's state when the lease ended. The slot may belong to another lease by now. */
  private last: { readonly until: Moment | undefined; readonly isGone: boolean } | undefined;

  constructor(
    private readonly thread: SharedThread,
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
    if (lateMs < 2 * CHECK_MS.max) this.thread.checkBy(at + lateMs);
  }

  end(): void {
    if (this.last) return;
    this.last = { until: this.until, isGone: this.isGone };
    this.thread.releaseSlot(this.slot);
  }
}
