import { randomBytes } from 'node:crypto';
import { checkGivenServers, deleteKeys, dropDatabases, explain } from '../../testkit/servers/given-servers.ts';
import { createDatabase } from '../../testkit/sale/database.ts';
import { startMariadb, startRedis } from '../../testkit/servers/index.ts';

/** @typedef {Awaited<ReturnType<typeof startServers>>} Servers */
/** @typedef {{ url: string, restart?: () => Promise<void> }} Server only a private server may be restarted */

/** Writes each accepted order to disk, so that it survives a restart. */
const durable = ['--appendonly', 'yes', '--appendfsync', 'always'];

/**
 * Starts private servers, or uses those at REDIS_URL and DATABASE_URL. The cleanup removes whatever has the returned
 * `name` from the latter.
 *
 * @param {import('../../testkit/cleanup.ts').Cleanup} cleanup
 * @param {(line: string) => void} tell
 * @returns {Promise<{ redis: Server, database: Server, name: string }>}
 */
export async function startServers(cleanup, tell) {
  /** A unique prefix for every Redis key and database name of this run. */
  const name = `flash_sale_demo_${randomBytes(6).toString('hex')}`;
  /** @param {string} variable @param {string} what @param {() => Promise<void>} remove */
  const removeLater = (variable, what, remove) =>
    cleanup.add(() =>
      remove().catch((error) => {
        throw explain(
          `Can't clean up at ${variable}`,
          error,
          `Delete the ${what} with ${name} in their names yourself`,
        );
      }),
    );
  const tryDatabase = async (/** @type {string} */ url) => {
    const check = await createDatabase(url, `${name}_check`, cleanup);
    removeLater('DATABASE_URL', 'databases', () => dropDatabases(check.url, name));
  };
  const { redisUrl, databaseUrl } = await checkGivenServers({ tell, tryDatabase });
  if (redisUrl) removeLater('REDIS_URL', 'keys', () => deleteKeys(redisUrl, name));
  const [redis, database] = await Promise.all([
    redisUrl ? { url: redisUrl } : privateServer(startRedis({ args: durable }), cleanup),
    databaseUrl ? { url: databaseUrl } : privateServer(startMariadb({ durable: true }), cleanup),
  ]);
  return { redis, database, name };
}

/**
 * @param {Promise<import('../../testkit/servers/server-process.ts').ServerProcess & { url: string }>} starting
 * @param {import('../../testkit/cleanup.ts').Cleanup} cleanup
 * @returns {Promise<Server>}
 */
async function privateServer(starting, cleanup) {
  const server = await starting;
  cleanup.add(() => server.stop());
  return server;
}
