import { setTimeout as sleep } from 'node:timers/promises';
import { Network } from '../../testkit/network/network.ts';
import { startNode } from '../../testkit/sale/node.ts';

/** How many times to try starting a node. Startup fails while a server is down, and any platform would retry. */
const STARTS = 5;

/** @typedef {import('../../testkit/servers/server-process.ts').ServerProcess} ServerProcess */

/**
 * A node and its own network links to the servers.
 *
 * @typedef {{ node: import('../../testkit/sale/node.ts').SaleNode, networks: { redis: Network, mariadb: Network } }} Member
 */

/** The app's nodes. Each has its own network, so one node can be cut off from a server that the others still reach. */
export class Fleet {
  /** The output of each node that exited unexpectedly. @type {string[]} */
  crashes = [];

  /** @param {Member[]} members */
  constructor(members) {
    this.members = members;
  }

  /**
   * @param {number} count
   * @param {{ redis: ServerProcess, mariadb: ServerProcess, database: { url: string } }} servers
   * @param {NodeJS.ProcessEnv} env added to this process's environment
   * @param {import('../../testkit/cleanup.ts').Cleanup} cleanup
   */
  static async start(count, { redis, mariadb, database }, env, cleanup) {
    const starting = Array.from({ length: count }, async (_, index) => {
      const networks = { redis: await Network.to(redis.port), mariadb: await Network.to(mariadb.port) };
      cleanup.add(() => Object.values(networks).forEach((network) => network.close()));
      const databaseUrl = new URL(database.url);
      databaseUrl.port = String(networks.mariadb.port);
      const node = await startNode(`node-${index + 1}`, {
        ...env,
        REDIS_URL: `redis://127.0.0.1:${networks.redis.port}`,
        DATABASE_URL: databaseUrl.href,
      });
      cleanup.add(() => node.stop());
      return { node, networks };
    });
    await Promise.allSettled(starting); // if one node fails to start, let the others register their cleanup
    return new Fleet(await Promise.all(starting));
  }

  get nodes() {
    return this.members.map(({ node }) => node);
  }

  get urls() {
    return this.nodes.map(({ url }) => url);
  }

  /**
   * Kills a node, and starts it again after a while.
   *
   * @param {Member} member
   * @param {number} ms
   */
  async kill({ node }, ms) {
    this.#see(node);
    await node.kill();
    await sleep(ms);
    await startAgain(node);
  }

  /**
   * Shuts a node down as a deployment does, and starts it again.
   *
   * @param {Member} member
   * @param {number} [graceMs] between SIGTERM and SIGKILL
   * @returns {Promise<string | undefined>} how the old process ended
   */
  async replace({ node }, graceMs) {
    this.#see(node);
    await node.end(graceMs);
    const { ending } = node;
    await startAgain(node);
    return ending;
  }

  /**
   * Pauses a node's process, then resumes it.
   *
   * @param {Member} member
   * @param {number} ms
   */
  async pause({ node }, ms) {
    this.#see(node);
    node.pause();
    await sleep(ms);
    node.resume();
  }

  /** Shuts down all nodes, letting their work finish. */
  async stop() {
    for (const { node } of this.members) this.#see(node);
    await Promise.all(this.members.map(({ node }) => node.stop()));
  }

  /** @param {import('../../testkit/sale/node.ts').SaleNode} node expected to be running */
  #see(node) {
    if (node.pid === undefined) this.crashes.push(`${node.name} has ended by itself:\n${node.output}`);
  }
}

/** @param {import('../../testkit/sale/node.ts').SaleNode} node */
async function startAgain(node) {
  for (let attempt = 1; ; attempt++) {
    try {
      await node.start();
      return;
    } catch (error) {
      if (attempt === STARTS) throw error;
    }
  }
}
