import { randomBytes } from 'node:crypto';
import type { Cleanup } from '../../testkit/cleanup.ts';
import { checkGivenServers, deleteKeys, dropDatabases, explain } from '../../testkit/servers/given-servers.ts';
import { createDatabase } from '../../testkit/sale/database.ts';
import { startMariadb, startRedis } from '../../testkit/servers/index.ts';
import type { ServerProcess } from '../../testkit/servers/server-process.ts';

export type Servers = Awaited<ReturnType<typeof startServers>>;
/** Only a private server may be restarted. */
export interface Server {
  url: string;
  restart?: () => Promise<void>;
}

/** Writes each accepted order to disk, so that it survives a restart. */
const durable = ['--appendonly', 'yes', '--appendfsync', 'always'];

/**
 * Starts private servers, or uses those at REDIS_URL and DATABASE_URL. The cleanup removes whatever has the returned
 * `name` from the latter.
 */
export async function startServers(
  cleanup: Cleanup,
  tell: (line: string) => void,
): Promise<{ redis: Server; database: Server; name: string }> {
  /** A unique prefix for every Redis key and database name of this run. */
  const name = `flash_sale_demo_${randomBytes(6).toString('hex')}`;
  const removeLater = (variable: string, what: string, remove: () => Promise<void>) =>
    cleanup.add(() =>
      remove().catch((error) => {
        throw explain(
          `Can't clean up at ${variable}`,
          error,
          `Delete the ${what} with ${name} in their names yourself`,
        );
      }),
    );
  const tryDatabase = async (url: string) => {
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

async function privateServer(starting: Promise<ServerProcess & { url: string }>, cleanup: Cleanup): Promise<Server> {
  const server = await starting;
  cleanup.add(() => server.stop());
  return server;
}
