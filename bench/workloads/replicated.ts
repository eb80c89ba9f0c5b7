import { startRedis } from '../../testkit/servers/index.ts';
import { isInSync } from '../../testkit/topologies/ask.ts';
import { diskless } from '../../testkit/topologies/nodes.ts';
import { until } from '../../testkit/until.ts';
import { DELAY_MS, startSlowLink } from '../lib/slow-link.ts';
import { behindProxy } from './distant.ts';
import type { Workload } from './index.ts';
import { columns } from './nodes.ts';

export const replicated: Workload = {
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
