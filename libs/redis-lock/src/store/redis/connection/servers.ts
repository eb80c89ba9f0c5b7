import type { Redis } from 'ioredis';
import type { LockUnavailableError } from '../../../shared/lock.errors.js';
import type { LockServer, RedisConnection, SendTo } from './redis-connection.js';
import type { Script } from '../scripts/script.js';

/** Where a store's scripts run: one Redis, or the Cluster node that has the lock's slot. */
export interface Servers {
  /** Whether a script may use the keys of several locks, because the server isn't known to be sharded. */
  readonly isSingleServer: boolean;

  /** The number of the database that has the keys. */
  readonly database: number;

  /** How many times a connection for commands has broken. */
  readonly generation: number;

  /** The server that a lock's commands go to now. Undefined until it's known. */
  serverFor(lock: string): RedisConnection | undefined;

  /** The servers that store the locks, as far as they are known. */
  lockServers(): readonly LockServer[];

  /** Why the server is unavailable or, in a Cluster, why no node is known. */
  readonly failure: LockUnavailableError | undefined;

  /**
   * Waits until a lock's commands can be sent.
   * @throws LockUnavailableError after `withinMs`.
   */
  untilReady(name: string, withinMs: number, lock: string): Promise<void>;

  /** See {@link RedisConnection.run}. The first key is the lock. */
  run<Args extends readonly unknown[], Reply>(
    script: Script<Args, Reply>,
    name: string,
    keys: readonly [lock: string, ...others: string[]],
    args: Args,
    stillWanted?: () => boolean,
  ): Promise<Reply>;

  /** Calls `send` with the lock's server, and again with another one if that redirects it. */
  route<Reply>(name: string, lock: string, send: SendTo<Reply>): Promise<Reply>;

  /** Sends the pending batch now. A Cluster has no batches. */
  flush?(): void;

  /**
   * Publishes an empty message to find out whether publishing to a channel is allowed.
   * @throws the server's error.
   */
  checkPublishPermission(channel: string, inbox: Redis): Promise<void>;

  /**
   * Opens a connection for subscriptions. Returns undefined until a server is known. In a Cluster, where any node will
   * do, the connection ends instead of reconnecting.
   */
  openInbox(): Redis | undefined;

  close(): Promise<void>;
}
