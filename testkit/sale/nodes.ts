import type { Cleanup } from '../cleanup.ts';
import { startNode, type SaleNode } from './node.ts';

/** Several nodes of the app. There is no load balancer: the caller picks a node. */
export class Nodes {
  all: SaleNode[];

  /** @param all each of them may be killed, paused, and started again */
  constructor(all: SaleNode[]) {
    this.all = all;
  }

  /**
   * Starts the nodes in parallel, and returns when all are listening.
   *
   * @param env added to `process.env`
   */
  static async start(count: number, env: NodeJS.ProcessEnv, cleanup: Cleanup) {
    const starting = Array.from({ length: count }, async (_, index) => {
      const node = await startNode(`node-${index + 1}`, env);
      cleanup.add(() => node.stop());
      return node;
    });
    return new Nodes(await Promise.all(starting));
  }

  get urls() {
    return this.all.map(({ url }) => url);
  }

  /** Fetches the stats of each node. */
  stats() {
    return Promise.all(this.all.map((node) => node.stats()));
  }

  async indexHits() {
    return (await this.stats()).reduce((sum, { indexHits }) => sum + indexHits, 0);
  }

  async stop() {
    await Promise.all(this.all.map((node) => node.stop()));
  }
}
