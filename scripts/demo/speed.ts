import { Clicks, routes, type Route } from '../../testkit/sale/clicks.ts';
import { connectionsPerNode } from './crowd.ts';
import { sell, type Where } from './sale.ts';

/** One sale. */
interface Sample {
  route: Route;
  waits: number[];
  ms: number;
  written: number;
}

/** Over all rounds. */
export interface Speed {
  requests: number;
  /** Responses per second. */
  perSecond: number;
  /** The median wait for a response, in ms. */
  p50: number;
  p99: number;
  /** The mean time until all orders of a round were in the database, in ms. */
  written: number;
}

/** There's a voucher for each user, because this sale measures how fast a route accepts orders. */
export const speedSale = { stock: 64, users: 64 };
export const rounds = 4;

/** Every other round runs in reverse order, so that the nodes' warm-up favours no route. */
export const turns = Array.from({ length: rounds }, (_, round) => (round % 2 ? routes.toReversed() : routes)).flat();

/**
 * @param where nodes that have already run a sale on every route
 * @param onTurn called after each turn
 */
export async function measureSpeed(where: Where, onTurn: () => void) {
  const clicks = new Clicks(connectionsPerNode);
  const samples: Sample[] = [];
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
  return Object.fromEntries(routes.map((route) => [route, speedOf(route, samples)])) as Record<Route, Speed>;
}

/** @param samples of all routes */
export function speedOf(route: Route, samples: Sample[]): Speed {
  const own = samples.filter((sample) => sample.route === route);
  const waits = own.flatMap((sample) => sample.waits).sort((a, b) => a - b);
  const total = (field: 'ms' | 'written') => own.reduce((sum, sample) => sum + sample[field], 0);
  const percentile = (share: number) => Math.round(waits[Math.ceil(share * waits.length) - 1] ?? 0);
  return {
    requests: waits.length,
    perSecond: Math.round((1_000 * waits.length) / total('ms')),
    p50: percentile(0.5),
    p99: percentile(0.99),
    written: Math.round(total('written') / own.length),
  };
}
