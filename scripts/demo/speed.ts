import { Clicks, routes } from '../../testkit/sale/clicks.ts';
import { connectionsPerNode } from './crowd.ts';
import { sell } from './sale.ts';

/** @typedef {import('../../testkit/sale/clicks.ts').Route} Route */
/** @typedef {{ route: Route, waits: number[], ms: number, written: number }} Sample one sale */

/**
 * @typedef {object} Speed over all rounds
 * @property {number} requests
 * @property {number} perSecond responses per second
 * @property {number} p50 the median wait for a response, in ms
 * @property {number} p99
 * @property {number} written the mean time until all orders of a round were in the database, in ms
 */

/** There's a voucher for each user, because this sale measures how fast a route accepts orders. */
export const speedSale = { stock: 64, users: 64 };
export const rounds = 4;

/** Every other round runs in reverse order, so that the nodes' warm-up favours no route. */
export const turns = Array.from({ length: rounds }, (_, round) => (round % 2 ? routes.toReversed() : routes)).flat();

/**
 * @param {import('./sale.ts').Where} where nodes that have already run a sale on every route
 * @param {() => void} onTurn called after each turn
 */
export async function measureSpeed(where, onTurn) {
  const clicks = new Clicks(connectionsPerNode);
  /** @type {Sample[]} */
  const samples = [];
  try {
    // Opens the connections, which the first route would otherwise pay for.
    await sell('queued', where, clicks, { stock: 0, users: connectionsPerNode });
    for (const route of turns) {
      samples.push({ route, ...(await sell(route, where, clicks, speedSale)) });
      onTurn();
    }
  } finally {
    clicks.close();
  }
  return /** @type {Record<Route, Speed>} */ (
    Object.fromEntries(routes.map((route) => [route, speedOf(route, samples)]))
  );
}

/** @param {Route} route @param {Sample[]} samples of all routes @returns {Speed} */
export function speedOf(route, samples) {
  const own = samples.filter((sample) => sample.route === route);
  const waits = own.flatMap((sample) => sample.waits).sort((a, b) => a - b);
  const total = (/** @type {'ms' | 'written'} */ field) => own.reduce((sum, sample) => sum + sample[field], 0);
  const percentile = (/** @type {number} */ share) => Math.round(waits[Math.ceil(share * waits.length) - 1] ?? 0);
  return {
    requests: waits.length,
    perSecond: Math.round((1_000 * waits.length) / total('ms')),
    p50: percentile(0.5),
    p99: percentile(0.99),
    written: Math.round(total('written') / own.length),
  };
}
