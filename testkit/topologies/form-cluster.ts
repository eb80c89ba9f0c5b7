import type { ServerProcess } from '../servers/server-process.ts';
import { until } from '../until.ts';
import { all, ask, askPatiently, isInSync } from './ask.ts';
import { idOf, viewOf, type Member } from './cluster-view.ts';

export const slotCount = 16_384;

export function allSee(nodes: ServerProcess[], condition: (members: Member[]) => boolean) {
  return all(nodes, async (node) => condition(await viewOf(node)));
}

async function isOk(node: ServerProcess) {
  return String(await ask(node, 'CLUSTER', 'INFO')).includes('cluster_state:ok');
}

/**
 * Makes a cluster of servers that do not know each other yet.
 *
 * @param replicas assigned to the masters round-robin
 */
export async function formCluster(masters: ServerProcess[], replicas: ServerProcess[]) {
  const nodes = [...masters, ...replicas];
  await Promise.all(nodes.map((node, i) => askPatiently(node, 'CLUSTER', 'SET-CONFIG-EPOCH', i + 1)));
  const start = (i: number) => Math.round((i * slotCount) / masters.length);
  // Redis 6.2 has no ADDSLOTSRANGE.
  const slots = (i: number) => [...Array(start(i + 1)).keys()].slice(start(i));
  await Promise.all(masters.map((master, i) => askPatiently(master, 'CLUSTER', 'ADDSLOTS', ...slots(i))));
  // Introduce every pair of nodes, which is faster than waiting for gossip.
  await Promise.all(
    nodes.flatMap((node, i) =>
      nodes.slice(i + 1).map(({ port }) => askPatiently(node, 'CLUSTER', 'MEET', '127.0.0.1', port)),
    ),
  );
  await until('all nodes know all', () =>
    allSee(
      nodes,
      (members) =>
        members.length === nodes.length &&
        members.every(({ flags, connected }) => connected && !flags.includes('handshake')),
    ),
  );
  const masterIds = await Promise.all(masters.map(idOf));
  await Promise.all(
    replicas.map((replica, i) => askPatiently(replica, 'CLUSTER', 'REPLICATE', masterIds[i % masters.length] ?? '')),
  );
  await until('the replicas are in sync', () => all(replicas, isInSync));
  await until('all nodes know the replicas', () =>
    allSee(nodes, (members) => members.filter(({ flags }) => flags.includes('slave')).length === replicas.length),
  );
  await until('the state of the cluster is ok', () => all(nodes, isOk));
}
