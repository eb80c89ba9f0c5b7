import { startNode } from './node.mjs';

/** Several nodes of the app, behind no load balancer: who clicks chooses one. */
export class Nodes {
  /** @param {import('./node.mjs').SaleNode[]} all each of them may be killed, paused, and started again */
  constructor(all) {
    this.all = all;
  }

  /**
   * Starts them all at once, and returns when they listen.
   *
   * @param {number} count
   * @param {NodeJS.ProcessEnv} env beside our own
   * @param {import('../cleanup.mjs').Cleanup} cleanup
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

  /** Of each node. */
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
