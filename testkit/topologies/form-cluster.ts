import { until } from '../until.ts';
import { all, ask, askPatiently, isInSync } from './ask.ts';
import { idOf, viewOf } from './cluster-view.ts';

/** @typedef {import('../servers/server-process.ts').ServerProcess} ServerProcess */

export const slotCount = 16_384;

/**
 * @param {ServerProcess[]} nodes
 * @param {(members: import('./cluster-view.ts').Member[]) => boolean} condition
 */
export function allSee(nodes, condition) {
  return all(nodes, async (node) => condition(await viewOf(node)));
}

/** @param {ServerProcess} node */
async function isOk(node) {
  return String(await ask(node, 'CLUSTER', 'INFO')).includes('cluster_state:ok');
}

/**
 * Makes a cluster of servers that do not know each other yet.
 *
 * @param {ServerProcess[]} masters
 * @param {ServerProcess[]} replicas assigned to the masters round-robin
 */
export async function formCluster(masters, replicas) {
  const nodes = [...masters, ...replicas];
  await Promise.all(nodes.map((node, i) => askPatiently(node, 'CLUSTER', 'SET-CONFIG-EPOCH', i + 1)));
  const start = (/** @type {number} */ i) => Math.round((i * slotCount) / masters.length);
  // Redis 6.2 has no ADDSLOTSRANGE.
  const slots = (/** @type {number} */ i) => [...Array(start(i + 1)).keys()].slice(start(i));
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
