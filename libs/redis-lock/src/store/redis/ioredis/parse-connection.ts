import type { ClusterNode, ClusterOptions, RedisOptions } from 'ioredis';
import { parseOptionValues, invalidValueError, type Warn } from './option-values.js';
import { isClient, isCluster, type RedisClusterNodes, type RedisConnectionSource } from './open-connection.js';
import { isRedisUrl, optionNames, parseRedisUrl } from './redis-url.js';
import { flagFromText } from '../../../shared/env-values.js';
import { LockArgumentError } from '../../../shared/lock.errors.js';

/** The options that determine where the locks are, and how to reach them. */
const LOCATION_OPTIONS = ['host', 'port', 'path', 'sentinels', 'db', 'tls'];

/**
 * Validates the values of a connection once, before anything is opened, and converts those that came as strings.
 * @throws LockArgumentError that names the option.
 */
export function parseConnection(source: RedisConnectionSource, warn: Warn): RedisConnectionSource {
  if (typeof source === 'string') {
    const url = source.trim();
    if (isRedisUrl(url)) parseRedisUrl(url, warn);
    return url;
  }
  if (typeof source !== 'object' || source === null) return source;
  rejectNodeRedis(source);
  // A client's options keep the meaning that they have for the client itself, so they are only checked.
  if (isClient(source)) parseOptionValues(source.options, () => undefined);
  if ('duplicate' in source) return source;
  return isCluster(source) ? parseCluster(source, warn) : parseServer(source, warn);
}

/** Recognizes a node-redis client by its members, because its class name is `Class`, `Commander`, or missing. */
function rejectNodeRedis(source: object): void {
  if ('isOpen' in source && 'sendCommand' in source && !('defineCommand' in source)) {
    throw new LockArgumentError(
      'Option "connection" is a node-redis client. It must be a URL, ioredis options or an ioredis client. ' +
        "Pass its URL instead: connection: 'redis://…', or for a Cluster, { cluster: [{ host, port }] }.",
      'connection',
    );
  }
}

function parseServer(source: RedisOptions, warn: Warn): RedisOptions {
  const lost = LOCATION_OPTIONS.find((name) => Reflect.get(source, name) && !Object.keys(source).includes(name));
  if (lost) warn(`"${lost}" is ignored, because it's a getter of a class. Pass a plain object.`);
  const options = parseOptionValues(source, warn);
  const { cluster, host, port, path, sentinels, name, Connector } = options as RedisOptions & { cluster?: unknown };
  if (flagFromText(Reflect.get(source, 'ssl')) && !options.tls) warn('"ssl" is ignored, so TLS is off. Write tls: {}.');
  // ioredis would connect to localhost.
  if (cluster && !(host || port || path || sentinels)) throw invalidValueError('cluster', 'a list of nodes');
  if (sentinels && !name && !Connector) throw invalidValueError('name', 'the master name configured in Sentinel');
  if (host !== '' && !(host || path || sentinels || Connector)) warnOfMisplacedAddress(options, warn);
  return options;
}

/** The user may have given the address under another client's option name, such as `socket` or `hostname`. */
function warnOfMisplacedAddress(options: RedisOptions, warn: Warn): void {
  const known = [...optionNames(), 'scripts'];
  const [unknown] = Object.entries(options).find(([name, value]) => value && !known.includes(name)) ?? [];
  if (unknown) warn(`"${unknown}" is not an ioredis option, so localhost is used. Set "host", or pass a URL.`);
}

function parseCluster({ cluster, options }: RedisClusterNodes, warn: Warn): RedisClusterNodes {
  return {
    cluster: cluster.map((node) => parseConnection(node as RedisConnectionSource, warn) as ClusterNode),
    options: { ...options, redisOptions: parseOptionValues(options?.redisOptions ?? {}, warn, false) },
  };
}

/** The ioredis `keyPrefix` of a connection, wherever it's set. */
export function keyPrefixOf(source: unknown): string | undefined {
  if (typeof source === 'string') return isRedisUrl(source) ? keyPrefixOf(parseRedisUrl(source)) : undefined;
  if (typeof source !== 'object' || source === null) return undefined;
  const { keyPrefix, options, redisOptions } = source as ClusterOptions & { options?: unknown };
  return keyPrefix?.toString() || (keyPrefixOf(options) ?? keyPrefixOf(redisOptions));
}
