import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { Redis } from 'ioredis';
import { startMariadb, startRedis } from '../lib/servers.mjs';

/** @typedef {Awaited<ReturnType<typeof startServers>>} Servers */
/** @typedef {{ url: string, restart?: () => Promise<void> }} Server only a private server may be restarted */

/** Writes each accepted order to disk, so that it survives a restart. */
const durable = ['--appendonly', 'yes', '--appendfsync', 'always'];

/**
 * Starts private servers, or uses those at REDIS_URL and DATABASE_URL.
 *
 * @param {import('../lib/cleanup.mjs').Cleanup} cleanup
 */
export async function startServers(cleanup) {
  /** A unique prefix for every Redis key and database name of this run. */
  const name = `flash_sale_demo_${randomBytes(6).toString('hex')}`;
  const [redis, database] = await Promise.all([
    givenServer('REDIS_URL', 6379) ?? privateServer(startRedis({ args: durable }), cleanup),
    givenServer('DATABASE_URL', 3306) ?? privateServer(startMariadb({ durable: true }), cleanup),
  ]);
  if (process.env.REDIS_URL) cleanup.add(() => deleteKeys(redis.url, `${name}:*`));
  return { redis, database, name };
}

/** A server named in the environment is unreachable. This isn't a bug in the demo, so only the message is printed. */
export class UnreachableError extends Error {}

/** @param {string} variable @param {number} defaultPort @returns {Promise<Server> | undefined} */
function givenServer(variable, defaultPort) {
  const url = process.env[variable];
  return url ? answering(url, variable, defaultPort) : undefined;
}

/** @param {string} url @param {string} variable @param {number} defaultPort @returns {Promise<Server>} */
async function answering(url, variable, defaultPort) {
  const { hostname: host, port } = new URL(url);
  const socket = connect({ host, port: Number(port) || defaultPort, signal: AbortSignal.timeout(5_000) });
  try {
    await once(socket, 'connect');
    return { url };
  } catch (cause) {
    throw new UnreachableError(`${variable}: no server is listening at ${host}:${port || defaultPort}`, { cause });
  } finally {
    socket.destroy();
  }
}

/**
 * @param {Promise<import('../lib/server-process.mjs').ServerProcess & { url: string }>} starting
 * @param {import('../lib/cleanup.mjs').Cleanup} cleanup
 * @returns {Promise<Server>}
 */
async function privateServer(starting, cleanup) {
  const server = await starting;
  cleanup.add(() => server.stop());
  return server;
}

/** @param {string} redisUrl @param {string} pattern */
async function deleteKeys(redisUrl, pattern) {
  const redis = new Redis(redisUrl, { maxRetriesPerRequest: 1 });
  for await (const keys of redis.scanStream({ match: pattern, count: 1_000 })) {
    if (keys.length > 0) await redis.unlink(keys);
  }
  redis.disconnect();
}
