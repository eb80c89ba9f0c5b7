import { startNode } from './node.ts';

/** Several nodes of the app. There is no load balancer: the caller picks a node. */
export class Nodes {
  /** @param {import('./node.ts').SaleNode[]} all each of them may be killed, paused, and started again */
  constructor(all) {
    this.all = all;
  }

  /**
   * Starts the nodes in parallel, and returns when all are listening.
   *
   * @param {number} count
   * @param {NodeJS.ProcessEnv} env added to `process.env`
   * @param {import('../cleanup.ts').Cleanup} cleanup
   */
  static async start(count, env, cleanup) {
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
