import { setTimeout as sleep } from 'node:timers/promises';

/** How long the sale must stay idle, in ms. A resumed node still processes requests from users who have left. */
const QUIET_MS = 2_000;

/**
 * Waits until no work is pending and all gates agree with the database. That can take until the leases of killed nodes
 * expire, and may never happen.
 *
 * @param {object} where
 * @param {readonly import('../../testkit/sale/node.ts').SaleNode[]} where.nodes
 * @param {readonly import('./sales.ts').Sale[]} where.sales
 * @param {import('./sale-admin.ts').SaleAdmin} where.saleAdmin
 * @param {number} withinMs
 * @returns {Promise<Pick<import('./report.ts').Siege, 'unfinished' | 'gates'>>} the pending work and each gate's stock
 */
export async function untilQuiet({ nodes, sales, saleAdmin }, withinMs) {
  const deadline = performance.now() + withinMs;
  let quietSince = Infinity;
  for (;;) {
    const now = performance.now();
    const unfinished = await saleAdmin.unfinished();
    const books = await Promise.allSettled(
      sales.map(async ({ voucherId }, index) => nodes[index % nodes.length]?.books(voucherId)),
    );
    /** @type {Map<number, number | undefined>} */
    const gates = new Map();
    let isQuiet = unfinished.length === 0;
    for (const [index, sale] of sales.entries()) {
      const answer = books[index];
      const { gate, gateStock, stock } = (answer?.status === 'fulfilled' && answer.value) || {};
      gates.set(sale.voucherId, gate === 'open' ? gateStock : undefined);
      isQuiet &&= gate === 'open' && gateStock === stock;
    }
    quietSince = isQuiet ? Math.min(quietSince, now) : Infinity;
    if (now - quietSince >= QUIET_MS || now > deadline) return { unfinished, gates };
    await sleep(250);
  }
}
