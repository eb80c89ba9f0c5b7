import { Redis } from 'ioredis';
import { Clicks, pathOf, type Route } from '../../testkit/sale/clicks.ts';
import type { Database } from '../../testkit/sale/database.ts';
import type { Nodes } from '../../testkit/sale/nodes.ts';
import { until } from '../../testkit/until.ts';
import { connectionsPerNode, rush } from './crowd.ts';

/** Each user clicks once on each of three nodes. */
export const sale = { stock: 100, users: 300, clicks: 3 };

export interface Where {
  nodes: Nodes;
  database: Database;
}

export interface SaleResult {
  requests: number;
  /** Response counts by status. */
  answers: Record<string, number>;
  orders: number;
  /** Orders of users who had one already. */
  duplicates: number;
  /** Orders beyond the stock. */
  oversold: number;
  stockLeft: number;
  /** How often the unique index refused an order. */
  indexHits: number;
  ms: number;
}

/** One flash sale of a new voucher. */
export async function runSale(route: Route, where: Where): Promise<SaleResult> {
  const { nodes, database } = where;
  const hitsBefore = await nodes.indexHits();
  const clicks = new Clicks(connectionsPerNode);
  const { voucherId, answers, ms } = await sell(route, where, clicks, sale).finally(() => clicks.close());
  const { orders, users, stockLeft } = await database.soldOf(voucherId);
  return {
    requests: sale.users * sale.clicks,
    answers,
    orders,
    duplicates: orders - users,
    oversold: Math.max(0, orders - sale.stock),
    stockLeft,
    indexHits: (await nodes.indexHits()) - hitsBefore,
    ms: Math.round(ms),
  };
}

export async function sell(
  route: Route,
  where: Where,
  clicks: Clicks,
  { stock, users }: { stock: number; users: number },
) {
  const voucherId = await newSale(where, stock, route);
  const path = pathOf(route, voucherId);
  const started = performance.now();
  const result = await rush(
    clicks,
    where.nodes.urls.map((url) => url + path),
    users,
  );
  await untilSaved(where, voucherId);
  return { voucherId, ...result, written: performance.now() - started };
}

/**
 * Waits until none of a voucher's orders is in the queue.
 *
 * @throws after 30 s.
 */
export function untilSaved(where: Where, voucherId: number): Promise<void> {
  return until('all orders are in the database', async () => (await booksOf(where, voucherId)).reserved === 0);
}

/**
 * Puts a voucher on sale, and returns when the route can sell it. Only the queued route has to wait, for its gate.
 *
 * @returns the voucher's id
 */
export async function newSale(where: Where, stock: number, route: Route = 'queued') {
  const voucherId = await where.database.newVoucher(stock);
  if (route !== 'queued') return voucherId;
  await until('the gate is open', async () => (await booksOf(where, voucherId)).gate === 'open');
  return voucherId;
}

/**
 * Stocks voucher 1 and product 1, which the examples at `/api` use. Call it before any other sale.
 *
 * @param env of the nodes
 */
export async function stockApiExamples(
  where: Where,
  { REDIS_URL, REDIS_PREFIX }: { REDIS_URL: string; REDIS_PREFIX: string },
) {
  await newSale(where, sale.stock);
  const redis = new Redis(REDIS_URL);
  await redis.set(`${REDIS_PREFIX}:product:1`, sale.stock).finally(() => redis.disconnect());
}

/** Orders voucher 1, because the sale's page shows that voucher while it has the latest order. */
export async function showApiExamples({ nodes }: Where) {
  const clicks = new Clicks(1);
  // Each user gets only one voucher, so this is an id that nobody would enter at /api.
  const user = 1_000_003;
  await clicks.click(nodes.urls[0] + pathOf('locked', 1), user).finally(() => clicks.close());
}

/** Asks one node after the other, because a node that is dead or still starting refuses the connection. */
async function booksOf({ nodes }: Where, voucherId: number) {
  for (const node of nodes.all) {
    const books = await node.books(voucherId).catch(() => undefined);
    if (books) return books;
  }
  throw new Error('No node responds');
}
