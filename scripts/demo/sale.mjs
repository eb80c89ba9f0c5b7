import { Redis } from 'ioredis';
import { Clicks, pathOf } from '../../testkit/sale/clicks.mjs';
import { until } from '../../testkit/until.mjs';
import { connectionsPerNode, rush } from './crowd.mjs';

/** Each user clicks once on each of three nodes. */
export const sale = { stock: 100, users: 300, clicks: 3 };

/** @typedef {import('../../testkit/sale/clicks.mjs').Route} Route */

/**
 * @typedef {object} Where
 * @property {import('../../testkit/sale/nodes.mjs').Nodes} nodes
 * @property {import('../../testkit/sale/database.mjs').Database} database
 */

/**
 * @typedef {object} SaleResult
 * @property {number} requests
 * @property {Record<string, number>} answers response counts by status
 * @property {number} orders
 * @property {number} duplicates orders of users who had one already
 * @property {number} oversold orders beyond the stock
 * @property {number} stockLeft
 * @property {number} indexHits how often the unique index refused an order
 * @property {number} ms
 */

/**
 * One flash sale of a new voucher.
 *
 * @param {Route} route
 * @param {Where} where
 * @returns {Promise<SaleResult>}
 */
export async function runSale(route, where) {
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

/** @param {Route} route @param {Where} where @param {Clicks} clicks @param {{ stock: number, users: number }} size */
export async function sell(route, where, clicks, { stock, users }) {
  const voucherId = await newSale(where, stock, route);
  const path = pathOf(route, voucherId);
  const started = performance.now();
  const result = await rush(
    clicks,
    where.nodes.urls.map((url) => url + path),
    users,
  );
  await until('all orders are in the database', async () => (await booksOf(where, voucherId)).reserved === 0);
  return { voucherId, ...result, written: performance.now() - started };
}

/**
 * Puts a voucher on sale, and returns when the route can sell it. Only the queued route has to wait, for its gate.
 *
 * @param {Where} where
 * @param {number} stock
 * @param {Route} [route]
 * @returns the voucher's id
 */
export async function newSale(where, stock, route = 'queued') {
  const voucherId = await where.database.newVoucher(stock);
  if (route !== 'queued') return voucherId;
  await until('the gate is open', async () => (await booksOf(where, voucherId)).gate === 'open');
  return voucherId;
}

/**
 * Stocks voucher 1 and product 1, which the examples at `/api` use. Call it before any other sale.
 *
 * @param {Where} where
 * @param {{ REDIS_URL: string, REDIS_PREFIX: string }} env of the nodes
 */
export async function stockApiExamples(where, { REDIS_URL, REDIS_PREFIX }) {
  await newSale(where, sale.stock);
  const redis = new Redis(REDIS_URL);
  await redis.set(`${REDIS_PREFIX}:product:1`, sale.stock).finally(() => redis.disconnect());
}

/**
 * Orders voucher 1, because the sale's page shows that voucher while it has the latest order.
 *
 * @param {Where} where
 */
export async function showApiExamples({ nodes }) {
  const clicks = new Clicks(1);
  // Each user gets only one voucher, so this is an id that nobody would enter at /api.
  const user = 1_000_003;
  await clicks.click(nodes.urls[0] + pathOf('locked', 1), user).finally(() => clicks.close());
}

/**
 * Asks one node after the other, because a node that is dead or still starting refuses the connection.
 *
 * @param {Where} where
 * @param {number} voucherId
 */
async function booksOf({ nodes }, voucherId) {
  for (const node of nodes.all) {
    const books = await node.books(voucherId).catch(() => undefined);
    if (books) return books;
  }
  throw new Error('No node responds');
}
