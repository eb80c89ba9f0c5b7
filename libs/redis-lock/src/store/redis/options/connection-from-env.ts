import type { ConnectionOptions } from 'node:tls';
import type { ClusterOptions, RedisOptions } from 'ioredis';
import type { OrText, WithText } from '../../../shared/env-values.js';

/** The ioredis options that are converted from strings. The strings are trimmed first. */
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

type TlsOrText = Omit<ConnectionOptions, 'rejectUnauthorized'> & WithText<{ rejectUnauthorized?: boolean }>;

type AddressOrText = WithText<Pick<RedisOptions, 'host' | 'port'>>;

/** ioredis options whose values may be strings from environment variables. */
type ServerOrText = Omit<RedisOptions, Converted | 'tls' | 'sentinels'> &
  WithText<Pick<RedisOptions, Converted & keyof RedisOptions>> & {
    tls?: OrText<TlsOrText> | undefined;
    sentinels?: AddressOrText[] | undefined;
  };

/** One server or a Cluster, with values that may be strings from environment variables. */
export type ConnectionOrText =
  | ServerOrText
  | {
      readonly cluster: (string | AddressOrText)[];
      readonly options?: Omit<ClusterOptions, 'redisOptions'> & { redisOptions?: ServerOrText };
    };
