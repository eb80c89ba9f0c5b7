import { setTimeout as sleep } from 'node:timers/promises';
import type { Cleanup } from '../../testkit/cleanup.ts';
import { Network } from '../../testkit/network/network.ts';
import { startNode, type SaleNode } from '../../testkit/sale/node.ts';
import type { ServerProcess } from '../../testkit/servers/server-process.ts';

/** How many times to try starting a node. Startup fails while a server is down, and any platform would retry. */
const STARTS = 5;

/** A node and its own network links to the servers. */
export interface Member {
  node: SaleNode;
  networks: { redis: Network; mariadb: Network };
}

/** The app's nodes. Each has its own network, so one node can be cut off from a server that the others still reach. */
export class Fleet {
  /** The output of each node that exited unexpectedly. */
  crashes: string[] = [];
  members: Member[];

  constructor(members: Member[]) {
    this.members = members;
  }

  /** @param env added to this process's environment */
  static async start(
    count: number,
    { redis, mariadb, database }: { redis: ServerProcess; mariadb: ServerProcess; database: { url: string } },
    env: NodeJS.ProcessEnv,
    cleanup: Cleanup,
  ) {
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

  /** Kills a node, and starts it again after a while. */
  async kill({ node }: Member, ms: number) {
    this.#see(node);
    await node.kill();
    await sleep(ms);
    await startAgain(node);
  }

  /**
   * Shuts a node down as a deployment does, and starts it again.
   *
   * @param graceMs between SIGTERM and SIGKILL
   * @returns how the old process ended
   */
  async replace({ node }: Member, graceMs?: number): Promise<string | undefined> {
    this.#see(node);
    await node.end(graceMs);
    const { ending } = node;
    await startAgain(node);
    return ending;
  }

  /** Pauses a node's process, then resumes it. */
  async pause({ node }: Member, ms: number) {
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

  /** @param node expected to be running */
  #see(node: SaleNode) {
    if (node.pid === undefined) this.crashes.push(`${node.name} has ended by itself:\n${node.output}`);
  }
}

async function startAgain(node: SaleNode) {
  for (let attempt = 1; ; attempt++) {
    try {
      await node.start();
      return;
    } catch (error) {
      if (attempt === STARTS) throw error;
    }
  }
}
