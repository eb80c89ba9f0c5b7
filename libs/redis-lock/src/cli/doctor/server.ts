import { withTimeout } from '../../shared/timeout.js';
import {
  assumedCapabilities,
  probeCapabilities,
  type Capabilities,
} from '../../store/redis/capabilities/capabilities.js';
import { isSelectError, isDisconnectNoise, describeSelectError } from '../../store/redis/errors/redis-errors.js';
import { TLS_MS } from '../../store/redis/errors/first-reply-timeout.js';
import { closeRedis, openRedis } from '../../store/redis/ioredis/open-connection.js';
import { Outage } from '../../store/redis/server/outage.js';
import { Reachability } from '../../store/redis/server/reachability.js';
import type { Script } from '../../store/redis/scripts/script.js';
import type { ServerOptions } from '../connection/target.js';
import { measureTiming, type Timing } from './probes/timing.js';

/** Redis replied, but left out the requested information. */
export class NotReportedError extends Error {}

/** A connection to a server under test. It never reconnects, because a broken connection is itself a finding. */
export class Server {
  /** Why it can't be used; undefined if it can. */
  failure: Error | undefined;
  /** What the server allows scripts to do; see {@link probe}. */
  capabilities: Capabilities;
  private readonly redis: ReturnType<typeof openRedis>;
  private readonly infos = new Map<string, Promise<string>>();
  private timing: Promise<Timing> | undefined;
  /** Diagnoses why a connection fails, as it does for the library's own connections. */
  private readonly outage = new Outage({ warnings: { warn: () => undefined }, startMessage: '', endMessage: '' });
  private readonly reachability: Reachability;

  private constructor(
    readonly options: ServerOptions,
    readonly timeoutMs: number,
    /** One of its slots, if it belongs to a Cluster. */
    readonly slot: number | undefined,
  ) {
    this.capabilities = assumedCapabilities(slot !== undefined);
    // The connection checks three times for a reply before it gives up.
    this.redis = openRedis(options, timeoutMs / 3, false);
    this.reachability = new Reachability(this.redis, this.outage);
    this.redis.on('error', (error: Error) => {
      const why = isSelectError(error) ? describeSelectError(error) : undefined;
      if (why !== undefined) this.outage.report(new Error(why));
    });
  }

  /** Connects, and resolves when the server is ready or known to be unreachable; see `failure`. */
  static async connect(options: ServerOptions, timeoutMs: number, slot?: number): Promise<Server> {
    const server = new Server(options, timeoutMs, slot);
    const { redis } = server;
    const settled = new Promise<boolean>((resolve) => {
      redis.once('ready', () => resolve(true));
      redis.once('end', () => resolve(false));
    });
    const timeoutError = (): Error => new Error('it did not respond in time');
    const isReady = await withTimeout(settled, 2 * timeoutMs + TLS_MS, timeoutError).catch((error: Error) => {
      server.failure = server.reachability.reason ?? error;
      return undefined;
    });
    if (isReady === false) await server.outage.probed;
    // A server that rejects the password may still accept the connection as another user.
    if (isReady === true) server.failure = server.outage.reason;
    else server.failure ??= server.reachability.reason ?? new Error('the connection was closed');
    return server;
  }

  /** Its address as given, or with Sentinels, the address of the master that they report. */
  get name(): string {
    const { host, port, path, sentinels } = this.options;
    const { remoteAddress, remotePort } = this.redis.stream ?? {};
    if (sentinels) return remoteAddress ? `${remoteAddress}:${remotePort}` : 'the master';
    return path ?? `${host ?? 'localhost'}:${port ?? 6379}`;
  }

  /** The user of the connection. */
  get user(): string {
    return this.options.username || 'default';
  }

  /** Sends a command. Rejects on an error reply or a timeout. */
  async call(command: string, ...args: readonly (string | number)[]): Promise<unknown> {
    const reply = this.redis.call(command, ...args.map(String));
    const timeoutError = (): Error => new Error(`${command} timed out after ${this.timeoutMs} ms`);
    return withTimeout(reply, this.timeoutMs, timeoutError).catch((error: Error) => {
      throw isDisconnectNoise(error) ? (this.outage.reason ?? new Error('the connection was lost')) : error;
    });
  }

  /** Detects the capabilities as the library does. An error is ignored, because the checks will fail and explain it. */
  async probe(prefix: string): Promise<void> {
    const found = probeCapabilities({ prefix, slot: this.slot, call: this.call.bind(this) });
    this.capabilities = await found.catch(() => this.capabilities);
  }

  /** Runs one of the library's scripts. */
  async run<Args extends readonly unknown[], Reply>(
    { lua, read }: Script<Args, Reply>,
    keys: readonly string[],
    args: Args,
  ): Promise<Reply> {
    return read(await this.call('EVAL', lua, keys.length, ...keys, ...args.map(String)), args);
  }

  /** Returns a field of INFO, or undefined if it has none. */
  async info(section: string, field: string): Promise<string | undefined> {
    const pending = this.infos.get(section) ?? this.call('INFO', section).then(String);
    this.infos.set(section, pending);
    return new RegExp(`^${field}:(.*?)\\r?$`, 'm').exec(await pending)?.[1];
  }

  /**
   * Returns a field of INFO that a check depends on.
   * @throws NotReportedError if the service omits it.
   */
  async requiredInfo(section: string, field: string): Promise<string> {
    const value = await this.info(section, field);
    if (value === undefined) throw new NotReportedError(`INFO does not report ${field}`);
    return value;
  }

  /** Whether it is a replica. A server that hides its role counts as a master. */
  async isReplica(): Promise<boolean> {
    return (await this.info('replication', 'role').catch(() => undefined)) === 'slave';
  }

  /**
   * Returns a setting.
   * @throws NotReportedError if the service doesn't have it.
   */
  async config(name: string): Promise<string> {
    const value = parseFields(await this.call('CONFIG', 'GET', name))[name];
    if (value === undefined) throw new NotReportedError(`CONFIG GET ${name} returned nothing`);
    return value;
  }

  /** Measures round trips and the clock once, and shares the result among the checks. */
  getTiming(): Promise<Timing> {
    this.timing ??= measureTiming(async () => this.call('TIME'));
    return this.timing;
  }

  /** Opens another connection to the same server. */
  async connectAgain(): Promise<Server> {
    return Server.connect(this.options, this.timeoutMs, this.slot);
  }

  /** Subscribes to a channel on a separate connection. Returns a function that closes it. */
  async subscribe(
    channel: string,
    onMessage: (channel: string, message: string) => void,
  ): Promise<() => Promise<void>> {
    const inbox = openRedis(this.options, this.timeoutMs, false);
    const close = async (): Promise<void> => closeRedis(inbox, this.timeoutMs);
    inbox.on('error', () => undefined);
    inbox.on('message', onMessage);
    try {
      await withTimeout(
        new Promise((resolve) => inbox.once('ready', resolve)),
        this.timeoutMs,
        () => new Error('could not open a second connection'),
      );
      await withTimeout(inbox.subscribe(channel), this.timeoutMs, () => new Error('SUBSCRIBE timed out'));
    } catch (error) {
      await close();
      throw error;
    }
    return close;
  }

  async close(): Promise<void> {
    this.outage.stop();
    await closeRedis(this.redis, this.timeoutMs);
  }
}

/** Parses a reply of alternating fields and values. */
export function parseFields(reply: unknown): Readonly<Record<string, string>> {
  const flat = Array.isArray(reply) ? (reply as unknown[]) : Object.entries(reply ?? {}).flat();
  return Object.fromEntries(flat.flatMap((name, at) => (at % 2 === 0 ? [[String(name), String(flat[at + 1])]] : [])));
}
