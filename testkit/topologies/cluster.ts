import { startRedis, type RedisServer, type StartRedisOptions } from '../servers/redis-server.ts';
import { until } from '../until.ts';
import { ask, isInSync } from './ask.ts';
import { idOf, owns, selfViews, viewOf } from './cluster-view.ts';
import { allSee, formCluster } from './form-cluster.ts';
import { diskless, stopAll, together } from './nodes.ts';

/** Redis gives up a manual failover after 5 s without a word, as when a master has voted a moment ago. */
const FAILOVER_MS = 6_000;

/** A private Redis Cluster. Its methods query the reachable nodes, so they work while other nodes are down. */
export class Cluster {
  nodes: RedisServer[];
  /** The addresses that a user passes in the connection options. */
  seeds;

  /** @param nodes the masters as started, then the replicas in the same order */
  constructor(nodes: RedisServer[]) {
    this.nodes = nodes;
    this.seeds = nodes.map(({ port }) => ({ host: '127.0.0.1', port }));
  }

  get #running() {
    return this.nodes.filter(({ pid }) => pid !== undefined);
  }

  async masterOf(slot: number) {
    const owners = (await selfViews(this.#running)).filter(({ self }) => owns(self, slot));
    // A replaced master may still claim the slot, so take the highest epoch.
    const [newest] = owners.sort((a, b) => b.self.epoch - a.self.epoch);
    if (!newest) throw new Error(`No node has slot ${slot}`);
    return newest.node;
  }

  /** @param server a master, which may be down */
  async replicaOf(server: RedisServer) {
    const views = await selfViews(this.#running);
    for (const { node, self } of views) {
      if (self.flags.includes('slave') && (await this.#portOf(node, self.masterId)) === server.port) return node;
    }
    throw new Error(`The node at port ${server.port} has no replica`);
  }

  /**
   * Moves a slot and its keys, and returns when all nodes know the new owner.
   *
   * @param to a master
   */
  async moveSlot(slot: number, to: RedisServer) {
    await this.beginMove(slot, to);
    await this.finishMove(slot, to);
  }

  /**
   * Starts migrating a slot. The old master keeps its keys for now, and replies ASK for any key that it doesn't have.
   */
  async beginMove(slot: number, to: RedisServer) {
    const from = await this.masterOf(slot);
    await ask(to, 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', await idOf(from));
    await ask(from, 'CLUSTER', 'SETSLOT', slot, 'MIGRATING', await idOf(to));
  }

  async finishMove(slot: number, to: RedisServer) {
    const from = await this.masterOf(slot);
    for (;;) {
      const keys = (await ask(from, 'CLUSTER', 'GETKEYSINSLOT', slot, 100)) as string[];
      if (keys.length === 0) break;
      await ask(from, 'MIGRATE', '127.0.0.1', to.port, '', 0, 1000, 'KEYS', ...keys);
    }
    const id = await idOf(to);
    const masters = (await selfViews(this.#running)).filter(({ self }) => self.flags.includes('master'));
    // Tell the new owner first, or the slot would briefly have no owner.
    await ask(to, 'CLUSTER', 'SETSLOT', slot, 'NODE', id);
    await ask(from, 'CLUSTER', 'SETSLOT', slot, 'NODE', id);
    for (const { node } of masters) {
      if (node !== to && node !== from) await ask(node, 'CLUSTER', 'SETSLOT', slot, 'NODE', id);
    }
    await until(`all nodes know the new master of slot ${slot}`, () =>
      allSee(this.#running, (members) => members.some((member) => member.id === id && owns(member, slot))),
    );
  }

  /**
   * Promotes a replica while its master is up. Returns when all nodes see the new master and the old master is in sync
   * as its replica.
   */
  async failover(replica: RedisServer) {
    const [view] = await selfViews([replica]);
    if (!view?.self.flags.includes('slave')) throw new Error(`The node at port ${replica.port} is no replica`);
    const { id, masterId } = view.self;
    const oldPort = await this.#portOf(replica, masterId);
    const old = this.nodes.find(({ port }) => port === oldPort);
    let askedAt = -Infinity;
    await until(`the node at port ${replica.port} is master`, async () => {
      if (performance.now() - askedAt > FAILOVER_MS && (await selfViews([replica]))[0]?.self.flags.includes('slave')) {
        await ask(replica, 'CLUSTER', 'FAILOVER');
        askedAt = performance.now();
      }
      return allSee(this.#running, (members) => {
        const promoted = members.find((member) => member.id === id);
        const demoted = members.find((member) => member.id === masterId);
        return Boolean(promoted?.flags.includes('master') && promoted.slots.length > 0 && demoted?.masterId === id);
      });
    });
    if (old) await until('the old master is in sync', () => isInSync(old));
  }

  stop() {
    return stopAll(this.nodes);
  }

  [Symbol.asyncDispose]() {
    return this.stop();
  }

  /** @param node the node to query */
  async #portOf(node: RedisServer, id: string) {
    return (await viewOf(node)).find((member) => member.id === id)?.port;
  }
}

/** Starts a server in cluster mode, without joining it to a cluster. */
export function startClusterNode({ args = [], ...options }: Omit<StartRedisOptions, 'port'> = {}) {
  // A master that loses its last slot remains a master.
  const roles = '--cluster-allow-replica-migration no';
  const own = `--cluster-enabled yes --cluster-node-timeout 1500 --cluster-require-full-coverage yes ${roles}`;
  return startRedis({ ...options, busOffset: 10_000, args: [...own.split(' '), ...diskless, ...args] });
}

/**
 * Starts a cluster. Returns when every node says that its state is ok and knows all others, and the replicas are in
 * sync.
 */
export async function startCluster({
  masters = 3,
  replicasPerMaster = 1,
  ...options
}: {
  masters?: number;
  replicasPerMaster?: number;
  args?: string[];
  /** Such as `findValkeyServer()`. */
  program?: string;
} = {}) {
  const count = masters * (1 + replicasPerMaster);
  const nodes = await together(Array.from({ length: count }, () => startClusterNode(options)));
  try {
    await formCluster(nodes.slice(0, masters), nodes.slice(masters));
    return new Cluster(nodes);
  } catch (error) {
    await stopAll(nodes);
    throw error;
  }
}
