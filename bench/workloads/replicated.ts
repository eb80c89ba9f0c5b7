import { startRedis } from '../../testkit/servers/index.mjs';
import { isInSync } from '../../testkit/topologies/ask.mjs';
import { diskless } from '../../testkit/topologies/nodes.mjs';
import { until } from '../../testkit/until.mjs';
import { DELAY_MS, startSlowLink } from '../lib/slow-link.mjs';
import { behindProxy } from './distant.mjs';
import { columns } from './nodes.mjs';

/** @type {import('./index.mjs').Workload} */
export const replicated = {
  name: 'replicated',
  title: `64 callers, a key each, on a master with a replica, ${DELAY_MS} ms added to each round trip`,
  takes: ({ name, group }) => name === 'nestjs-redis-lock' || group === 'replicated',
  staysWarm: true,
  columns,
  run: (context) => behindProxy(context, 64, (caller) => `key:${caller}`),
  async worker(_, { send }) {
    const master = await startRedis({ args: diskless });
    const replica = await startRedis({ args: ['--replicaof', `127.0.0.1 ${master.port}`] });
    await until('the replica is in sync', () => isInSync(replica));
    send('url', await startSlowLink(master.url));
  },
};
