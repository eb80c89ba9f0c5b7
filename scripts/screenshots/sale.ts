import type { Cleanup } from '../../testkit/cleanup.ts';
import { Control } from '../demo/control.ts';
import { newSale } from '../demo/sale.ts';
import { startServers } from '../demo/servers.ts';
import { actions } from '../demo/actions.ts';
import { createDatabase } from '../../testkit/sale/database.ts';
import { Nodes } from '../../testkit/sale/nodes.ts';

/**
 * Starts the flash sale as the demo does.
 *
 * @returns the URL of the sale's page
 */
export async function openSale(cleanup: Cleanup): Promise<string> {
  const { redis, database: server, name } = await startServers(cleanup, console.error);
  const database = await createDatabase(server.url, name, cleanup);
  const control = new Control();
  const env = { REDIS_URL: redis.url, REDIS_PREFIX: name, DATABASE_URL: database.url };
  const nodes = await Nodes.start(3, { ...env, DEMO_CONTROL_URL: await control.listen(cleanup) }, cleanup);
  const where = { nodes, database };
  control.nodes = nodes.all;
  control.actions = actions(control, where, redis, cleanup);
  await newSale(where, 2_000);
  return nodes.urls[0] ?? '';
}
