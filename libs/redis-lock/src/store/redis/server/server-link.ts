import type { Redis } from 'ioredis';
import type { Notices } from '../../../shared/warnings.js';
import { LockUnavailableError } from '../../../shared/lock.errors.js';
import { withTimeout } from '../../../shared/timeout.js';
import { ScriptAdapter, type ScriptAdapterOptions } from '../capabilities/script-adapter.js';
import type { Probed } from '../capabilities/capabilities.js';
import { greet, type Ack, type Greeting } from './greeting.js';
import type { ObservedCommands } from './observed-commands.js';
import { onceEach } from './once-each.js';
import { Outage } from './outage.js';
import { Reachability } from './reachability.js';
import { isAboutDatabase, notConnected, stillConnecting, wrongDatabase } from '../errors/redis-errors.js';
import type { Login } from '../ioredis/login.js';
import { closeRedis, openRedis, type RedisServerSource } from '../ioredis/redis-options.js';
import { ServerClock } from './server-clock.js';
import { whyTooOld } from './too-old.js';
import { onceEachSentinel, SENTINEL_AWAY } from '../ioredis/sentinel-connector.js';
import { warnOf } from './server-warnings.js';
import { time } from '../../../shared/time.js';

/** How long after ioredis has given up we connect again, in ms. */
const CONNECTS_AGAIN_MS = 50;

/** How often to ask a server whether it has loaded its data, in ms. */
const LOADING_MS = 100;

/** Stop waiting for the connection a little early, so that a caller with the same time limit still hears the reason. */
export const PATIENCE = 0.98;

/** Whether a slow connection counts as a fault. A healthy server needs a moment too, and so do credentials. */
export function isOverdue(waitedMs: number, commandTimeoutMs: number): boolean {
  return waitedMs >= commandTimeoutMs / 2;
}

export interface ServerLinkOptions extends Pick<ScriptAdapterOptions, 'prefix' | 'ownSlot'> {
  readonly source: RedisServerSource;
  /** Set if the password may change. */
  readonly login?: Login | undefined;
  readonly commandTimeoutMs: number;
  readonly warnings: Notices;
  /** For what is true of all servers of a service, and logged once. @default `warnings` */
  readonly common?: Notices;
  /** Loaded each time we connect. */
  readonly scripts: ScriptAdapterOptions['scripts'];
  readonly commands?: ObservedCommands;
  /** How many replicas locks will wait for, as far as is known at the start. */
  readonly acks?: readonly Ack[];
  /** Whether others can grant locks while this one is away. */
  readonly isOneOfMany?: boolean;
  /** Called when the connection breaks. */
  readonly onBroken?: () => void;
  /** Called whenever the server can serve locks again, before waiting callers go on. */
  readonly onReady?: () => void;
}

/** Our connection to one Redis. It reconnects whenever it breaks, and knows when the server can serve locks. */
export class ServerLink {
  readonly redis: Redis;
  readonly clock = new ServerClock();
  readonly adapter: ScriptAdapter;
  /** How often the connection has broken. */
  generation = 0;
  /** Why this server must not keep locks although it answers. */
  unfit: string | undefined;
  private readonly own: Notices;
  private readonly outage: Outage;
  private readonly reachability: Reachability;
  /** Resolves to true when the connection is ready, or to false if it is closed before. */
  private ready: Promise<boolean>;
  private becomeReady!: (isReady: boolean) => void;
  private prepared = false;
  private retired = false;
  private closed = false;

  /** @throws LockArgumentError if the source is invalid. */
  constructor(private readonly options: ServerLinkOptions) {
    const { source, commandTimeoutMs, warnings, isOneOfMany } = options;
    this.ready = this.whenPrepared();
    this.own = onceEach(warnings);
    const until = isOneOfMany ? '' : ', so locks cannot be acquired until it is back';
    this.outage = new Outage({ warnings, begins: `Redis is unreachable${until}`, ends: 'Redis is back.' });
    this.redis = openRedis(source, commandTimeoutMs, true, options.login, options.common ?? this.own);
    this.reachability = new Reachability(this.redis, this.outage);
    this.adapter = new ScriptAdapter({ ...options, warnings: options.common ?? this.own, call: this.call });
    this.redis.on('connecting', () => (this.unfit = undefined));
    this.redis.on('error', (error) => isAboutDatabase(error) && (this.unfit = wrongDatabase(error)));
    this.redis.on(SENTINEL_AWAY, onceEachSentinel(warnings));
    this.redis.on('ready', () => void this.prepare());
    this.redis.on('close', () => this.onClose());
    this.redis.on('end', () => this.onEnd());
  }

  get isReady(): boolean {
    return this.prepared;
  }

  /** Why the server is out of reach, as far as can be told now. */
  get brokeBecause(): Error | undefined {
    return this.reachability.reason;
  }

  /** Why the server can't keep locks now. Undefined if it can, or if nothing has failed yet. */
  get trouble(): LockUnavailableError | undefined {
    const { unfit, prepared, outage } = this;
    if (unfit !== undefined) return new LockUnavailableError('ping', unfit, { retryable: false });
    return prepared || !outage.reason ? undefined : notConnected('ping', outage.reason);
  }

  /**
   * Waits until the server can serve locks.
   * @throws LockUnavailableError after `withinMs`, or a little before.
   */
  async untilReady(name: string, withinMs: number): Promise<void> {
    if (this.prepared) return;
    const isReady = await withTimeout(this.ready, PATIENCE * withinMs, () => this.notReady(name, withinMs));
    if (isReady) return;
    const what = this.retired ? 'the node has left the Cluster' : 'the client was closed';
    throw new LockUnavailableError(name, what, { mayHaveRun: false, retryable: this.retired });
  }

  /** Ends the connection if an answer doesn't arrive in time. */
  async inTime<T>(answer: Promise<T>, withinMs: number): Promise<T> {
    const { stream } = this.redis;
    return withTimeout(answer, withinMs, () => {
      const error = new Error(`No response for ${withinMs} ms`);
      stream.destroy(error);
      return error;
    });
  }

  /** Makes waiting callers give up. `retired`: the node has left the Cluster, so asking again leads to another one. */
  async close(retired: boolean): Promise<void> {
    this.closed = true;
    this.retired = retired;
    this.outage.stop();
    this.becomeReady(false);
    await closeRedis(this.redis, this.options.commandTimeoutMs);
  }

  private readonly call: Probed['call'] = (command, ...args) =>
    this.inTime(this.redis.call(command, ...args), 2 * this.options.commandTimeoutMs);

  private notReady(name: string, waitedMs: number): LockUnavailableError {
    const { login, commandTimeoutMs } = this.options;
    const reason = isOverdue(waitedMs, commandTimeoutMs)
      ? (login?.whyNotYet ?? this.reachability.reason)
      : this.outage.reason;
    return reason || this.generation > 0 ? notConnected(name, reason) : stillConnecting(name);
  }

  private whenPrepared(): Promise<boolean> {
    return new Promise((resolve) => (this.becomeReady = resolve));
  }

  /** Learns the server's clock and loads the scripts, then lets the callers through. */
  private async prepare(): Promise<void> {
    const { stream } = this.redis;
    const isOver = (): boolean => this.redis.status !== 'ready' || this.redis.stream !== stream;
    const greeting = await this.greeted(isOver).catch((error: Error) => void stream.destroy(error));
    if (!greeting || isOver()) return;
    this.unfit ??= greeting.tooOld;
    this.outage.over();
    this.prepared = true;
    this.becomeReady(true);
    this.options.onReady?.();
    const { acks = [], common = this.own } = this.options;
    if (this.unfit)
      this.own.warn('SERVER_UNUSABLE', `${this.unfit}. This server cannot grant locks until that is fixed.`);
    warnOf(greeting, acks, this.own, common);
  }

  /** What the server says once it has loaded its data. Until then, we ask with one script. */
  private async greeted(isOver: () => boolean): Promise<(Greeting & { tooOld: string | undefined }) | undefined> {
    const { scripts, prefix = 'lock', ownSlot } = this.options;
    let greeting = await this.greet(scripts);
    while (greeting.isLoading) {
      this.outage.is(new Error('LOADING Redis is loading the dataset in memory'));
      await time.pause(LOADING_MS, undefined, { ref: false });
      if (isOver()) return undefined;
      greeting = await this.greet(scripts.slice(0, 1));
      if (!greeting.isLoading) greeting = await this.greet(scripts);
    }
    return { ...greeting, tooOld: await whyTooOld(greeting.info, { prefix, slot: ownSlot?.(), call: this.call }) };
  }

  private async greet(scripts: ServerLinkOptions['scripts']): Promise<Greeting> {
    const { commandTimeoutMs, acks = [] } = this.options;
    const sent = time.now();
    const greeted = this.inTime(greet(this.redis, { scripts, acks }), 2 * commandTimeoutMs);
    const [greeting] = await Promise.all([greeted, this.adapter.probe()]);
    if (greeting.timeUs !== undefined) this.clock.learn(greeting.timeUs, sent);
    return greeting;
  }

  private onClose(): void {
    this.generation++;
    this.options.onBroken?.();
    if (!this.prepared) return;
    this.prepared = false;
    this.ready = this.whenPrepared();
  }

  /**
   * Connects again: ioredis gives up for good if the Sentinels report a failover while it is asking them for the
   * master, because the report makes it abort its own attempt.
   */
  private onEnd(): void {
    const connect = (): unknown => this.closed || this.redis.connect().catch(() => undefined);
    if (!this.closed) time.setTimeout(connect, CONNECTS_AGAIN_MS);
  }
}
