import type { Redis } from 'ioredis';
import { runOutsideContext } from '../../../shared/async-context.js';
import { withTimeout } from '../../../shared/timeout.js';
import { isRefusal } from '../errors/redis-errors.js';
import { closeRedis } from '../ioredis/open-connection.js';
import type { Servers } from './servers.js';
import { time } from '../../../shared/time.js';

export interface SubscriptionOptions {
  readonly servers: Servers;
  readonly commandTimeoutMs: number;
  /** The first one is asked for permission to publish. */
  readonly channels: readonly [string, ...string[]];
  readonly onMessage: (message: string) => void;
  /** It's subscribed, maybe again. Earlier messages may not have arrived. */
  readonly onOpened?: () => void;
  /** Redis refuses pub/sub, so the subscription has closed. */
  readonly onRefused: (error: Error) => void;
}

/** How long to wait before reopening a subscription after its connection has ended for good, in ms. */
const RECONNECT_MS = 100;

/** Some channels, on a connection of their own that is reopened whenever it ends. */
export class Subscription {
  /** How often the connection has broken. */
  generation = 0;
  private redis: Redis | undefined;
  private reconnecting: NodeJS.Timeout | undefined;
  private opening = false;
  private closed = false;

  constructor(private readonly options: SubscriptionOptions) {}

  /** Subscribes, or makes sure that it's subscribed. */
  open(): void {
    if (this.closed) return;
    if (this.redis?.status === 'ready') return void this.subscribe(this.redis);
    if (this.redis || this.reconnecting) return;
    this.redis = runOutsideContext(() => this.connect());
    if (!this.redis) this.openLater();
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
    // An empty one only asks for permission to publish.
    redis.on('message', (_, message: string) => message !== '' && this.options.onMessage(message));
    return redis;
  }

  /** If there are several servers, this may choose another one. */
  private openLater(): void {
    this.redis = undefined;
    if (this.closed) return;
    const ms = RECONNECT_MS * (0.5 + time.random());
    runOutsideContext(() => {
      this.reconnecting = time.setTimeout(() => {
        this.reconnecting = undefined;
        this.open();
      }, ms);
    });
  }

  /** Subscribes, or checks the subscription. That reveals a server that dropped it, or that is gone unnoticed. */
  private async subscribe(redis: Redis): Promise<void> {
    if (this.opening) return;
    this.opening = true;
    const { commandTimeoutMs, servers, channels, onOpened, onRefused } = this.options;
    const { generation } = this;
    try {
      // One command each: a server that shards its channels refuses several slots at once.
      const subscribed = Promise.all(channels.map((channel) => redis.subscribe(channel)));
      await withTimeout(subscribed, commandTimeoutMs, () => new Error('no response'));
      await servers.checkPublishPermission(channels[0]);
      if (!this.closed && generation === this.generation) onOpened?.();
    } catch (error) {
      if (isRefusal(error) && !this.closed) {
        void this.close();
        onRefused(error);
      } else if (redis.status === 'ready' && !this.closed) redis.disconnect(true);
    } finally {
      this.opening = false;
      // The connection broke in the meantime, and the new one was ready before this had ended.
      if (generation !== this.generation) this.open();
    }
  }
}
