import type { LockLogger } from './shared/logger.js';
import type { LockWarningActions } from './shared/warning-option.js';
import type { LockTelemetry } from './shared/telemetry.js';
import type { LockClientDefaults } from './client/options/lock-options.js';
import type { OrText, WithText } from './shared/env-values.js';
import type { ConnectionOrText } from './store/redis/options/connection-from-env.js';
import type { LockStore } from './store/lock-store.js';
import type { RedisCredentialsProvider } from './store/redis/login/credentials.js';
import type { RedisConnectionSource } from './store/redis/ioredis/open-connection.js';

/**
 * Options of a lock client: where its locks live, and the defaults for each lock. Set exactly one of `connection`,
 * `nodes` and `store`, unless `enabled` is false.
 */
export interface LockClientOptions extends LockClientDefaults {
  /**
   * One Redis, Sentinel or a Cluster: a URL, ioredis options, `{ cluster: [{ host, port }] }`, or your own ioredis
   * client. The library duplicates your client, and never uses, changes or closes the original.
   */
  connection?: RedisConnectionSource;
  /**
   * The servers for Redlock mode, in which a lock is held once a majority of the servers has granted it. List an odd
   * number of independent Redis servers, at least 3. No server may be a Cluster, or a replica of another server in the
   * list.
   *
   * Stop all processes of your app before you switch to Redlock or change this list. Otherwise a lock can have two
   * holders.
   */
  nodes?: RedisConnectionSource[];
  /**
   * A function that returns the current password or token for the Redis in `connection` or `nodes`. The library calls
   * the function for each new connection, and again before the credentials of an open connection expire.
   * @default the password of the connection
   */
  credentials?: RedisCredentialsProvider;
  /**
   * Where to keep the locks instead of Redis:
   * - `'memory'` keeps them in this process, so they don't exclude other processes. It logs a warning if `NODE_ENV` is
   *   `production`.
   * - Your own {@link LockStore} keeps them wherever you like. Closing the client doesn't close your store.
   */
  store?: 'memory' | LockStore;
  /**
   * The logger that receives the library's warnings.
   * @default in Nest, a `Logger` with the context `RedisLock`; without Nest, Node's process warnings
   */
  logger?: LockLogger;
  /**
   * Turns the library's warnings off, or turns them into errors. Pass an action for each warning code, as in
   * `{ SLOW_WAIT: 'off', DURATION_TOO_SHORT: 'throw' }`.
   *
   * With `'throw'`, which is short for `{ misuse: 'throw' }`, every warning about a mistake in your code or
   * configuration fails the startup or the call with a LockWarningError. Warnings about the state of Redis never throw.
   * @default 'warn'
   */
  warnings?: 'warn' | 'throw' | LockWarningActions;
  /**
   * Passes metrics and traces to a monitoring system: `openTelemetry()` from `nestjs-redis-lock/otel`, or your own
   * {@link LockTelemetry}.
   * @default none
   */
  telemetry?: LockTelemetry;
}

/**
 * {@link LockClientOptions} as they come from environment variables: a number, duration or boolean may be a string, and
 * any option may be undefined. They are validated when the client is created.
 */
export interface LockClientConfig
  extends DefaultsOrText, Omit<LockClientOptions, keyof LockClientDefaults | 'connection' | 'nodes'> {
  /** One Redis, Sentinel or a Cluster: a URL, ioredis options, `{ cluster: [{ host, port }] }`, or your own ioredis client. */
  connection?: RedisConnectionSource | ConnectionOrText | undefined;
  /** Redlock: an odd number of independent Redis servers, at least 3. */
  nodes?: (RedisConnectionSource | ConnectionOrText)[] | undefined;
}

/** Lets the options inside a value be strings, such as `drain` in `shutdown: { drain }`. */
type WithNestedText<Value> = Value extends object ? WithText<Value> : Value;

/** The defaults of a client, with strings allowed, as they come from environment variables. */
type DefaultsOrText = {
  [Name in keyof LockClientDefaults]:
    | (Name extends 'backoff' | 'shutdown' ? never : OrText<never>)
    | WithNestedText<LockClientDefaults[Name]>
    | undefined;
};
