import type { ClusterOptions, RedisOptions } from 'ioredis';
import type { LockClientDefaults } from './lock-options.js';

/** A value, or the string from the environment that stands for it. `& {}` keeps an editor's suggestions. */
type OrText<Value> = Value | (string & {});

/** Options whose values may be strings. */
type WithText<Options> = { [Name in keyof Options]: OrText<Options[Name]> | undefined };

/** The same for the options in a value, such as `drain` in `shutdown: { drain }`. */
type WithNestedText<Value> = Value extends object ? WithText<Value> : Value;

/** The defaults of a client, as the environment gives them. */
export type DefaultsOrText = {
  [Name in keyof LockClientDefaults]:
    | (Name extends 'backoff' | 'shutdown' ? never : OrText<never>)
    | WithNestedText<LockClientDefaults[Name]>
    | undefined;
};

/** The ioredis options that are converted from strings. */
type Converted =
  | 'port'
  | 'db'
  | 'family'
  | 'connectTimeout'
  | 'keepAlive'
  | 'maxLoadingRetryTime'
  | 'noDelay'
  | 'sentinelMaxConnections'
  | 'enableTLSForSentinelMode'
  | 'updateSentinels';

type Tls = NonNullable<RedisOptions['tls']>;

type AddressOrText = WithText<Pick<RedisOptions, 'host' | 'port'>>;

/** ioredis options, as the environment gives them. */
type ServerOrText = Omit<RedisOptions, Converted | 'tls' | 'sentinels'> &
  WithText<Pick<RedisOptions, Converted & keyof RedisOptions>> & {
    tls?: OrText<Omit<Tls, 'rejectUnauthorized'> & WithText<Pick<Tls, 'rejectUnauthorized'>>> | undefined;
    sentinels?: AddressOrText[] | undefined;
  };

/** One server or a Cluster, as the environment gives it. */
export type ConnectionOrText =
  | ServerOrText
  | {
      readonly cluster: (string | AddressOrText)[];
      readonly options?: Omit<ClusterOptions, 'redisOptions'> & { redisOptions?: ServerOrText };
    };
