import { isDeepStrictEqual } from 'node:util';
import type { ClusterNode, RedisOptions } from 'ioredis';
import { LockArgumentError } from '../../../shared/lock.errors.js';
import { isRedisUrl, parseRedisUrl } from '../options/redis-url.js';

/** The startup nodes of a Cluster, and the options given with them that apply to every node. */
export interface StartupNodes {
  readonly nodes: { host: string; port: number }[];
  /** Their host names as the user wrote them. */
  readonly hosts: readonly string[];
  readonly common: RedisOptions;
}

/**
 * Separates the addresses of the nodes from their connection options. ioredis applies the TLS, user and password in a
 * node's URL to that node alone, or not at all, but the nodes that it discovers later have no URL.
 * @throws LockArgumentError if the nodes contradict each other.
 */
export function parseStartupNodes(given: readonly ClusterNode[]): StartupNodes {
  const common: Record<string, unknown> = {};
  const all = given.map(toNodeOptions);
  const nodes = all.map(({ host = '127.0.0.1', port = 6_379, db = 0, ...others }) => {
    if (Number(db) !== 0) {
      // Locks in different databases don't exclude each other, so only one option may choose it.
      const remedy = 'Remove it, or on Valkey 9 or later set "db" in "redisOptions"';
      throw invalidNodeError(`specifies database ${db}, but the database cannot be set per node. ${remedy}`);
    }
    for (const [name, value] of Object.entries(others)) {
      if (name in common && !isDeepStrictEqual(common[name], value)) throw conflictError(name);
      common[name] = value;
    }
    return { host, port: Number(port) };
  });
  // Drop `tls: false`, which only records that a URL was without TLS.
  const { tls, ...rest } = common;
  // The options parsed from a URL leave out the default host.
  const hosts = all.map(({ host = 'localhost' }) => host);
  return { nodes, hosts, common: tls ? { ...rest, tls } : rest };
}

function toNodeOptions(node: ClusterNode): Omit<RedisOptions, 'tls'> & { tls?: unknown } {
  if (typeof node === 'object' && node !== null) return node;
  const text = String(node);
  if (/^\d+$/.test(text)) return { port: Number(text) };
  if (/^[^/]+$/.test(text)) return parseRedisUrl(`redis://${text}`);
  if (!isRedisUrl(text) || text.startsWith('/'))
    throw invalidNodeError('must be redis://host:port, rediss://… or { host, port }');
  const { tls, ...others } = parseRedisUrl(text);
  return { ...others, tls: tls ? { ...(tls as object) } : false };
}

function conflictError(name: string): LockArgumentError {
  const what = name === 'tls' ? 'both with TLS (rediss://) and without' : `with more than one "${name}"`;
  return new LockArgumentError(
    `Option "connection": the Cluster nodes are configured ${what}, but they must all use the same settings.`,
    'connection',
  );
}

function invalidNodeError(what: string): LockArgumentError {
  return new LockArgumentError(`Option "connection": a Cluster node ${what}.`, 'connection');
}
