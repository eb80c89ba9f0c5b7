import { setTimeout as sleep } from 'node:timers/promises';
import type { SaleNode } from '../../testkit/sale/node.ts';
import type { Siege } from './report.ts';
import type { SaleAdmin } from './sale-admin.ts';
import type { Sale } from './sales.ts';

/** How long the sale must stay idle, in ms. A resumed node still processes requests from users who have left. */
const QUIET_MS = 2_000;

/**
 * Waits until no work is pending and all gates agree with the database. That can take until the leases of killed nodes
 * expire, and may never happen.
 *
 * @returns the pending work and each gate's stock
 */
export async function untilQuiet(
  { nodes, sales, saleAdmin }: { nodes: readonly SaleNode[]; sales: readonly Sale[]; saleAdmin: SaleAdmin },
  withinMs: number,
): Promise<Pick<Siege, 'unfinished' | 'gates'>> {
  const deadline = performance.now() + withinMs;
  let quietSince = Infinity;
  for (;;) {
    const now = performance.now();
    const unfinished = await saleAdmin.unfinished();
    const books = await Promise.allSettled(
      sales.map(async ({ voucherId }, index) => nodes[index % nodes.length]?.books(voucherId)),
    );
    const gates = new Map<number, number | undefined>();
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
