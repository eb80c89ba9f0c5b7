import type { Redis } from 'ioredis';
import { runInBackground } from '../../../shared/async-context.js';
import { withTimeout } from '../../../shared/timeout.js';
import { isRefusal } from '../errors/redis-errors.js';
import { closeRedis } from '../ioredis/open-connection.js';
import type { Servers } from './servers.js';
import { time } from '../../../shared/time.js';

export interface SubscriptionOptions {
  readonly servers: Servers;
  readonly commandTimeoutMs: number;
  /** The permission to publish is checked on the first channel. */
  readonly channels: readonly [string, ...string[]];
  readonly onMessage: (message: string) => void;
  /** Called each time the subscription is established or verified. Messages from before may have been lost. */
  readonly onOpened?: () => void;
  /** Called if Redis refuses pub/sub. The subscription is closed then. */
  readonly onRefused: (error: Error) => void;
}

/** How long to wait before reopening a subscription after its connection has ended for good, in ms. */
const RECONNECT_MS = 100;

/**
 * Longer than any message of the library, in characters. Any Redis client may publish one, and parsing it can take twenty
 * times its size in memory.
 */
const MAX_MESSAGE_LENGTH = 8_000_000;

/** A subscription to some channels, on a dedicated connection that is reopened whenever it ends. */
export class Subscription {
  /** How many times the connection has broken. */
  generation = 0;
  private redis: Redis | undefined;
  private reconnecting: NodeJS.Timeout | undefined;
  private opening = false;
  private closed = false;

  constructor(private readonly options: SubscriptionOptions) {}

  /** Subscribes, or verifies the existing subscription. */
  open(): void {
    if (this.closed) return;
    runInBackground(() => {
      if (this.redis?.status === 'ready') return void this.subscribe(this.redis);
      if (this.redis || this.reconnecting) return;
      this.redis = this.connect();
      if (!this.redis) this.openLater();
    });
  }

  async close(): Promise<void> {
    this.closed = true;
    time.clearTimeout(this.reconnecting);
    if (this.redis) await closeRedis(this.redis, this.options.commandTimeoutMs);
  }

  private connect(): Redis | undefined {
    const redis = this.options.servers.openInbox();
    if (!redis) return undefined;
    // The connection for commands already reports problems with Redis. Don't report them twice.
    redis.on('error', () => undefined);
    redis.on('ready', () => void this.subscribe(redis));
    redis.on('close', () => this.generation++);
    redis.once('end', () => this.openLater());
    redis.on('message', (_, message: string) => {
      // An empty message only checks the permission to publish.
      if (message !== '' && message.length <= MAX_MESSAGE_LENGTH) this.options.onMessage(message);
    });
    return redis;
  }

  /** If there are several servers, the new connection may go to a different one. */
  private openLater(): void {
    this.redis = undefined;
    if (this.closed) return;
    const ms = RECONNECT_MS * (0.5 + time.random());
    this.reconnecting = time.setTimeout(() => {
      this.reconnecting = undefined;
      this.open();
    }, ms);
  }

  /**
   * Subscribes, even if already subscribed: that reveals a server that has dropped the subscription, or has vanished.
   */
  private async subscribe(redis: Redis): Promise<void> {
    if (this.opening) return;
    this.opening = true;
    const { commandTimeoutMs, servers, channels, onOpened, onRefused } = this.options;
    const { generation } = this;
    try {
      // One command per channel, because a server that shards its channels refuses several slots at once.
      const subscribed = Promise.all(channels.map((channel) => redis.subscribe(channel)));
      await withTimeout(subscribed, commandTimeoutMs, () => new Error('no response'));
      await servers.checkPublishPermission(channels[0], redis);
      if (!this.closed && generation === this.generation) onOpened?.();
    } catch (error) {
      if (isRefusal(error) && !this.closed) {
        void this.close();
        onRefused(error);
      } else if (redis.status === 'ready' && !this.closed) redis.disconnect(true);
    } finally {
      this.opening = false;
      // The connection broke in the meantime, and the new one became ready before this attempt had ended.
      if (generation !== this.generation) this.open();
    }
  }
}
