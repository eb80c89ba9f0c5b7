import { lookup, resolveSrv } from 'node:dns';
import type { ClusterOptions, RedisOptions } from 'ioredis';
import { isClient, isCluster, nodesOf, type RedisConnectionSource } from './open-connection.js';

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
 * The same source for another thread, as far as possible. It can't be cloned if a function is left in it that matters,
 * such as a lookup of names.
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

function toCloneable<Options extends object>(options: Options): Options {
  const kept = Object.entries(options).filter(([name, value]) => !REPLACED.includes(name) && !DEFAULTS.includes(value));
  return Object.fromEntries(kept) as Options;
}
