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
   * Redlock: an odd number of independent Redis servers, at least 3. None of them may be a Cluster or a replica of
   * another. A lock is held once a majority has granted it. Stop all processes to switch to Redlock or change this
   * list, or a lock can have two holders.
   */
  nodes?: RedisConnectionSource[];
  /**
   * Returns the current password or token for `connection` or `nodes`. It's called for each new connection, and again
   * before the credentials of an open one expire.
   * @default the password of the connection
   */
  credentials?: RedisCredentialsProvider;
  /**
   * `'memory'` for locks within this process, which logs a warning if `NODE_ENV` is `production`; or your own
   * {@link LockStore}, which isn't closed with the client.
   */
  store?: 'memory' | LockStore;
  /**
   * Receives the warnings.
   * @default Node's process warnings; in Nest, a `Logger` with the context `RedisLock`
   */
  logger?: LockLogger;
  /**
   * Turns warnings off, or into errors, by code: `{ SLOW_WAIT: 'off', DURATION_TOO_SHORT: 'throw' }`. `'throw'` is short for
   * `{ misuse: 'throw' }`: every mistake in your code or configuration fails the startup or the call with a
   * LockWarningError. Warnings about the state of Redis never throw.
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
