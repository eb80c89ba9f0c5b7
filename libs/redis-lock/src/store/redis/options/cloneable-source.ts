import { lookup, resolveSrv } from 'node:dns';
import type { ClusterOptions, RedisOptions } from 'ioredis';
import {
  isClient,
  isCluster,
  nodesOf,
  type RedisClusterNodes,
  type RedisConnectionSource,
} from '../ioredis/open-connection.js';

/** Functions among ioredis options that we replace anyway. */
const REPLACED = [
  'retryStrategy',
  'reconnectOnError',
  'sentinelRetryStrategy',
  'sentinelReconnectStrategy',
  'clusterRetryStrategy',
  'clusterNodeRetryStrategy',
];

/** Functions that ioredis has by default. */
const DEFAULTS: readonly unknown[] = [lookup, resolveSrv];

/**
 * Returns the same source in a form that can be posted to another thread, as far as possible. It still can't be cloned
 * if it contains a function that matters, such as a custom DNS lookup.
 */
export function toCloneableSource(source: RedisConnectionSource): RedisConnectionSource {
  if (typeof source === 'string') return source;
  if (isCluster(source)) {
    const options: ClusterOptions = source.options ?? {};
    const redisOptions = toCloneable(options.redisOptions ?? {});
    return { cluster: [...nodesOf(source)], options: { ...toCloneable(options), redisOptions } };
  }
  return toCloneable(isClient(source) ? (source.options as RedisOptions) : source);
}

/** The objects with TLS options in a cloneable source. The app may assign a renewed certificate to them. */
export function tlsOptionsIn(source: unknown): object[] {
  if (typeof source !== 'object' || source === null) return [];
  const { tls, sentinelTLS, cluster = [], options } = source as RedisOptions & Partial<RedisClusterNodes>;
  const own = [tls, sentinelTLS].filter((each) => typeof each === 'object' && each !== null);
  return [...own, ...[cluster, options?.redisOptions].flat().flatMap(tlsOptionsIn)];
}

/** Whether any connection of a cloneable source is encrypted. */
export function usesTls(source: unknown): boolean {
  if (typeof source === 'string') return /^\s*rediss:/i.test(source);
  const { tls, sentinelTLS, cluster = [], options } = Object(source) as RedisOptions & Partial<RedisClusterNodes>;
  return Boolean(tls ?? sentinelTLS) || [cluster, options?.redisOptions ?? []].flat().some(usesTls);
}

function toCloneable<Options extends object>(options: Options): Options {
  const kept = Object.entries(options).filter(([name, value]) => !REPLACED.includes(name) && !DEFAULTS.includes(value));
  return Object.fromEntries(kept) as Options;
}
