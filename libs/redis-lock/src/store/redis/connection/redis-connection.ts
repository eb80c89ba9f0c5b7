import type { Redis } from 'ioredis';
import { LockUnavailableError } from '../../../shared/lock.errors.js';
import { notWanted } from '../../store-errors.js';
import { runOutsideContext } from '../../../shared/async-context.js';
import { asLogged } from '../../../shared/logger.js';
import { withTimeout } from '../../../shared/timeout.js';
import { adaptKeys } from '../capabilities/adapt-script.js';
import type { Capabilities } from '../capabilities/capabilities.js';
import { answerToForeign, isForeign } from './foreign-keys.js';
import { ServerLink, type ServerLinkOptions } from '../server/server-link.js';
import { NO_INFO, NO_WAIT } from '../server/server-warnings.js';
import { WriteBatch } from './write-batch.js';
import { scratchKey } from '../physical-key.js';
import { isCrossSlot, isRefusal, toUnavailable } from '../errors/redis-errors.js';
import { openRedis } from '../ioredis/redis-options.js';
import { ReplicaPool } from './replica-pool.js';
import type { Script } from '../scripts/script.js';
import { lookScript } from '../scripts/look.js';
import type { ServerClock } from '../server/server-clock.js';
import { SilenceWatch } from './silence-watch.js';
import { spansSlots } from '../capabilities/capabilities.js';

/** Logs nothing, because the connection for commands reports the same problems. */
const MUTE = { warn: (): void => undefined };

/** A server that keeps locks. */
export interface Keeper {
  readonly server: RedisConnection;
  /** A name that it keeps. */
  readonly name: string;
  /** A key that never exists, and that belongs to this server. */
  readonly scratch: string;
}

/** Sends lock commands to one Redis while it is ready. Earlier callers wait for that, up to a limit. */
export class RedisConnection {
  /** How often a script was resent because the server didn't know it, and so ran after later commands. */
  resent = 0;
  private readonly link: ServerLink;
  private readonly redis: Redis;
  private readonly batch = new WriteBatch();
  private readonly silence: SilenceWatch;
  private pool: ReplicaPool<RedisConnection> | undefined;

  /** @throws LockArgumentError if the source is invalid. */
  constructor(private readonly options: ServerLinkOptions) {
    this.link = new ServerLink(options);
    this.redis = this.link.redis;
    this.silence = new SilenceWatch(this.redis, 2 * options.commandTimeoutMs);
  }

  get isReady(): boolean {
    return this.link.isReady;
  }

  get generation(): number {
    return this.link.generation;
  }

  get clock(): ServerClock {
    return this.link.clock;
  }

  /** See {@link ServerLink.trouble}. */
  get trouble(): LockUnavailableError | undefined {
    return this.link.trouble;
  }

  nodeOf(): this {
    return this;
  }

  keepers(prefix: string): readonly Keeper[] {
    return [{ server: this, name: '', scratch: scratchKey(prefix) }];
  }

  get capabilities(): Capabilities {
    return this.link.adapter.capabilities;
  }

  get isOne(): boolean {
    return !this.capabilities.perSlot;
  }

  /** Whether it was given as part of a Cluster, so that its redirections are followed. */
  get isInCluster(): boolean {
    return this.options.ownSlot !== undefined;
  }

  /**
   * Runs a script. Rejects at once if the connection breaks, and after the command timeout if it isn't ready by then. A
   * command that was sent has no time limit here. `stillWanted` is called each time before sending. `asking`: this
   * Cluster node is still receiving the slot, and must be told that we know.
   * @throws LockUnavailableError
   */
  run<Args extends readonly unknown[], Reply>(
    script: Script<Args, Reply>,
    name: string,
    keys: readonly string[],
    args: Args,
    stillWanted?: () => boolean,
    asking = false,
  ): Promise<Reply> {
    const { isReady, unfit, adapter } = this.link;
    if (!isReady) {
      const ready = this.untilReady(name, this.options.commandTimeoutMs);
      return ready.then(() => this.run(script, name, keys, args, stillWanted, asking));
    }
    if (unfit !== undefined) {
      const error = new LockUnavailableError(name, unfit, { mayHaveRun: false, retryable: false });
      return Promise.reject(asLogged(error));
    }
    const { capabilities } = adapter;
    const adapted = adapter.script(script);
    const names = adaptKeys(script, keys, capabilities);
    const all: unknown[] = [adapted.sha, names.length, ...names, ...args];
    const answered = this.options.commands?.sent(script.name);
    const read = (answer: unknown): Reply => {
      answered?.();
      this.silence.answered();
      adapter.scriptRan();
      return adapted.read(answer, args);
    };
    const refuse = async (error: unknown): Promise<Reply> => {
      answered?.(error);
      this.silence.answered();
      if (isCrossSlot(error)) {
        await adapter.recover(name, error, capabilities);
        return this.run(script, name, keys, args, stillWanted, asking);
      }
      // This script may have run in part, so only the next one is adapted.
      if (!capabilities.perSlot && spansSlots(error)) await adapter.probe();
      if (!isForeign(error) || script.sha === lookScript.sha) throw toUnavailable(name, error, this.link.brokeBecause);
      const found = await this.run(lookScript, name, names, [], undefined, asking);
      return answerToForeign(script, name, names, found, error);
    };
    if (asking) this.ask();
    return this.send('evalsha', all, name, stillWanted).then(read, (error: unknown) => {
      if (!isNoScript(error)) return refuse(error);
      this.silence.answered();
      this.resent++;
      all[0] = adapted.lua;
      if (asking) this.ask();
      return this.send('eval', all, name, stillWanted).then(read, refuse);
    });
  }

  /** See {@link ServerLink.untilReady}. */
  async untilReady(name: string, withinMs: number): Promise<void> {
    await this.link.untilReady(name, withinMs);
  }

  /**
   * Publishes an empty message to find out whether the server allows publishing to a channel.
   * @throws the server's answer.
   */
  async askPermissionToPublish(channel: string): Promise<void> {
    const { commandTimeoutMs } = this.options;
    await this.untilReady(channel, commandTimeoutMs);
    await withTimeout(this.redis.publish(channel, ''), commandTimeoutMs, () => new Error('no response'));
  }

  /**
   * Waits until `count` replicas have the last write of this connection, for `ms` at most.
   * @returns how many have it.
   * @throws LockUnavailableError
   */
  async acknowledged(name: string, count: number, ms: number): Promise<number> {
    return this.tell(name, async () => this.redis.wait(count, ms), ms + this.options.commandTimeoutMs, {
      without: NO_WAIT,
      logged: Boolean(this.options.acks?.length),
    });
  }

  /**
   * Returns how many replicas are connected, or undefined if INFO leaves that out.
   * @throws LockUnavailableError
   */
  async replicas(name: string): Promise<number | undefined> {
    const ask = async (): Promise<unknown> => this.redis.call('INFO', 'replication');
    const info = await this.tell(name, ask, this.options.commandTimeoutMs, {
      without: NO_INFO,
      logged: this.options.acks?.includes('quorum'),
    });
    const count = /connected_slaves:(\d+)/.exec(String(info))?.[1];
    return count === undefined ? undefined : Number(count);
  }

  /**
   * Runs a command that isn't about a single lock.
   * @param without what follows if the server refuses it.
   * @throws LockUnavailableError
   */
  async call(name: string, [command, ...args]: readonly [string, ...string[]], without: string): Promise<unknown> {
    const run = async (): Promise<unknown> => this.redis.call(command, ...args);
    return this.tell(name, run, this.options.commandTimeoutMs, { without, logged: false });
  }

  /** The connections on which this server's locks wait for its replicas. */
  get replicaPool(): ReplicaPool<RedisConnection> {
    const { onBroken: _, ...options } = { ...this.options, logger: MUTE, common: MUTE };
    this.pool ??= new ReplicaPool(
      () => runOutsideContext(() => new RedisConnection(options)),
      this.options.common ?? MUTE,
    );
    return this.pool;
  }

  openInbox(): Redis {
    return openRedis(this.options.source, this.options.commandTimeoutMs, true, this.options.login);
  }

  /** Closes the connection to a node that has no slots any more. Waiting callers may ask again, and reach another. */
  async retire(): Promise<void> {
    await Promise.all([this.pool?.retire(), this.link.close(true)]);
  }

  /** Makes waiting callers give up. */
  async close(): Promise<void> {
    await Promise.all([this.pool?.close(), this.link.close(false)]);
  }

  private send(command: string, args: unknown[], name: string, stillWanted?: () => boolean): Promise<unknown> {
    const isBusy = this.silence.unanswered > 0;
    // Count the command even if it is rejected here, because the rejection counts as its answer.
    this.silence.asked();
    if (stillWanted?.() === false) return Promise.reject(notWanted(name));
    this.batch.writing(this.redis.stream, isBusy);
    // Not a Command of ours: the user's client may come from another copy of ioredis, which wouldn't accept it.
    return this.redis.call(command, ...(args as string[]));
  }

  /** Applies to the next command. */
  private ask(): void {
    this.redis.asking().catch(() => undefined);
  }

  /** A command, not a script. `without`: what follows if it's unavailable; `logged`: that was logged at the start. */
  private async tell<T>(
    name: string,
    command: () => Promise<T>,
    withinMs: number,
    { without, logged }: { without: string; logged: boolean | undefined },
  ): Promise<T> {
    await this.untilReady(name, this.options.commandTimeoutMs);
    return this.link.inTime(command(), withinMs).catch((error: unknown) => {
      if (!isRefusal(error)) throw toUnavailable(name, error, this.link.brokeBecause);
      const what = `${without} (${error.message.trim()})`;
      const refused = new LockUnavailableError(name, what, { cause: error, mayHaveRun: false, retryable: false });
      throw logged ? asLogged(refused) : refused;
    });
  }
}

function isNoScript(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith('NOSCRIPT');
}
