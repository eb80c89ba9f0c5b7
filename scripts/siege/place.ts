import type { Cleanup } from '../../testkit/cleanup.ts';
import { createDatabase } from '../../testkit/sale/database.ts';
import { startMariadb } from '../../testkit/servers/index.ts';
import { SaleAdmin } from './sale-admin.ts';
import { DurableRedis } from './durable-redis.ts';
import { Fleet } from './fleet.ts';
import type { readOptions } from './options.ts';

const NAME = 'siege';

/** MariaDB makes commits durable, and times out a hung node's transactions, whose row locks block all other nodes. */
const MARIADB = { durable: true, args: ['--loose-idle-write-transaction-timeout=3'] };

export type Place = Awaited<ReturnType<typeof buildPlace>>;

/** Starts all that a sale needs. */
export async function buildPlace(
  { fsync, break: part, restarts }: Pick<ReturnType<typeof readOptions>, 'fsync' | 'break' | 'restarts'>,
  nodes: number,
  cleanup: Cleanup,
) {
  const redis = await DurableRedis.start(fsync, `${NAME}:{sale}:reserved`);
  cleanup.add(() => redis.stop());
  // In rolling restarts, no server crashes and no node hangs.
  const mariadb = await startMariadb(restarts ? {} : MARIADB);
  cleanup.add(() => mariadb.stop());
  const database = await createDatabase(mariadb.url, NAME, cleanup);
  const patches = [...(part && part !== 'index' ? [`broken/${part}.ts`] : []), ...(restarts ? ['strict-jobs.ts'] : [])];
  const imports = patches.map((patch) => `--import ${new URL(patch, import.meta.url).href}`);
  const env = { REDIS_PREFIX: NAME, NODE_OPTIONS: imports.join(' ') };
  const fleet = await Fleet.start(nodes, { redis: redis.server, mariadb, database }, env, cleanup);
  if (part === 'index') await database.dropIndex();
  const saleAdmin = await SaleAdmin.open(redis.server.url, NAME);
  cleanup.add(() => saleAdmin.close());
  return { redis, mariadb, database, fleet, saleAdmin, queuePrefix: `${NAME}:{sale}` };
}
