import { existsSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { runInBackground } from '../shared/async-context.js';
import { time } from '../shared/time.js';
import type { WatchedLease } from '../engine/holding/watchdog-thread.js';
import type { Login } from '../store/redis/login/login.js';
import { moduleUrl } from '../shared/module-url.js';
import {
  PULSE,
  type OwnerMessage,
  type ServerRef,
  type ClientSource,
  type Pulse,
  type ThreadMessage,
} from './messages.js';
import { SlotPool } from './slot-pool.js';
import type { Slot } from './slots.js';

/** The size limits of a lease's description in each kind of slot, in bytes. Most fit the first. */
const TEXT_BYTES = [160, 448, 4_032] as const;

interface User {
  readonly logins: readonly (Login | undefined)[];
  readonly onFailure: (failure: Error, hasStarted: boolean) => void;
}

/**
 * The thread that renews leases while this one is blocked. A process has one. It ends by itself within a second of its
 * last client, so that a test suite doesn't start one for each app.
 */
export class SharedThread {
  private static current: SharedThread | undefined;
  private static clients = 0;
  /** Why the thread has stopped. */
  failure: Error | undefined;
  /** Resolves once the thread has loaded, or has failed to. */
  readonly starting: Promise<void>;
  private readonly pulse: Pulse = new BigInt64Array(
    new SharedArrayBuffer(Object.keys(PULSE).length * BigInt64Array.BYTES_PER_ELEMENT),
  );
  private readonly pools = TEXT_BYTES.map((bytes) => new SlotPool(bytes, (page) => this.post({ page })));
  private readonly worker: Worker;
  private readonly users = new Map<number, User>();

  private constructor() {
    this.heartbeat();
    this.countUser(1n);
    // No check is planned yet, so a lock that is acquired while the thread starts must ask for one.
    Atomics.store(this.pulse, PULSE.lookAt, BigInt(Number.MAX_SAFE_INTEGER));
    this.worker = new Worker(threadFile(), {
      workerData: { pulse: this.pulse, clockOrigin: time.wallNow() - time.machineNow() },
      // Flags such as --import, also in NODE_OPTIONS, would load what the application needs, and the thread doesn't.
      execArgv: [],
      env: { NODE_TLS_REJECT_UNAUTHORIZED: process.env['NODE_TLS_REJECT_UNAUTHORIZED'] ?? '1' },
      name: 'lock-watchdog',
      // V8 ends the whole process if it can't reserve the code range, as under `ulimit -v`. Its default is far larger.
      resourceLimits: { maxYoungGenerationSizeMb: 2, codeRangeSizeMb: 16 },
    });
    this.starting = new Promise((resolve) => {
      this.worker.on('message', (message: OwnerMessage) => (message === 'started' ? resolve() : this.refresh(message)));
      this.worker.on('exit', () => resolve());
    });
    // Call this after adding the listener, which would keep the process alive again.
    this.worker.unref();
    this.worker.on('error', (error: Error) => this.fail(error));
    this.worker.on('exit', () => this.fail(new Error('it has exited')));
  }

  /**
   * Registers a client, and starts the thread if it isn't running.
   * @param onFailure called if the thread ends by itself.
   * @throws if it can't be started, or if the source can't be cloned.
   */
  static join(
    source: ClientSource,
    logins: User['logins'],
    onFailure: User['onFailure'],
  ): { thread: SharedThread; client: number } {
    const { current } = SharedThread;
    const isRunning = current && current.countUser(1n) >= 0;
    const thread = isRunning ? current : runInBackground(() => new SharedThread());
    SharedThread.current = thread;
    const client = ++SharedThread.clients;
    try {
      thread.post({ opened: client, source, secrets: logins.map((login) => login?.last) });
    } catch (error) {
      thread.countUser(-1n);
      throw error;
    }
    thread.users.set(client, { logins, onFailure });
    for (const [node, login] of logins.entries()) {
      if (login) login.onSecret = (secret) => thread.post({ client, node, secret });
    }
    return { thread, client };
  }

  leave(client: number): void {
    if (!this.users.delete(client)) return;
    this.post({ closed: client });
    this.countUser(-1n);
  }

  /** Allocates a slot for a lease. Returns undefined if its description is too long. */
  slotFor(client: number, lease: WatchedLease): Slot | undefined {
    const slot = this.poolFor(Buffer.byteLength(lease.member) + Buffer.byteLength(lease.key))?.take();
    slot?.describe(client, lease);
    return slot;
  }

  releaseSlot(slot: Slot): void {
    this.poolFor(slot.textBytes)?.release(slot);
  }

  /**
   * Makes the thread check the slots by this time, in ms of `time.machineNow()`. It also checks once a second by
   * itself.
   */
  checkBy(lookAt: number): void {
    if (lookAt >= Number(Atomics.load(this.pulse, PULSE.lookAt))) return;
    Atomics.store(this.pulse, PULSE.lookAt, BigInt(Math.floor(lookAt)));
    this.post({ lookAt });
  }

  /**
   * Signals that this thread is running. Returns the time since the last heartbeat, in ms, and how many leases the
   * watchdog thread has renewed since.
   */
  heartbeat(): { readonly silentMs: number; readonly renewals: number } {
    const at = BigInt(Math.floor(time.machineNow()));
    const before = Atomics.exchange(this.pulse, PULSE.beat, at);
    return { silentMs: Number(at - before), renewals: Number(Atomics.exchange(this.pulse, PULSE.renewals, 0n)) };
  }

  /** @throws if the message can't be cloned. */
  post(message: ThreadMessage): void {
    this.worker.postMessage(message);
  }

  /** Returns the count before the change. */
  private countUser(change: bigint): bigint {
    return Atomics.add(this.pulse, PULSE.users, change);
  }

  private refresh({ client, node }: ServerRef): void {
    this.users
      .get(client)
      ?.logins[node]?.fresh()
      .catch(() => undefined);
  }

  private poolFor(textBytes: number): SlotPool | undefined {
    return this.pools.find((pool) => pool.textBytes >= textBytes);
  }

  private fail(failure: Error): void {
    if (this.failure) return;
    this.failure = failure;
    if (SharedThread.current === this) SharedThread.current = undefined;
    const hasStarted = Atomics.load(this.pulse, PULSE.hasStarted) === 1n;
    for (const { onFailure } of this.users.values()) onFailure(failure, hasStarted);
    this.users.clear();
  }
}

/**
 * In a user's bundle, `moduleUrl` is undefined or points to another folder, where a file with a common name may be
 * another program.
 */
function threadFile(): URL {
  const file = URL.canParse(moduleUrl) ? new URL('../cjs/lock-watchdog.js', moduleUrl) : undefined;
  if (file && existsSync(file)) return file;
  throw new Error(
    'lock-watchdog.js was not found, probably because the app is bundled. Mark nestjs-redis-lock as external in your bundler, ' +
      'and in a Nest app also @nestjs/*, reflect-metadata and rxjs.',
  );
}
