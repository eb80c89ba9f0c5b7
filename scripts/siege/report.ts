import { faultsInjected, zero, type Figure } from '../../testkit/campaign/figures.ts';
import {
  accountsOf,
  brokenPromises,
  disagreeing,
  duplicates,
  missingOf,
  notAddingUp,
  oversold,
  wrongNews,
  type OrderRow,
} from './accounts.ts';
import type { Promised, Told } from './crowd.ts';
import type { Loss } from './durable-redis.ts';
import type { Rollout } from './rolling.ts';
import type { Sale } from './sales.ts';

/** The results of a siege. */
export interface Siege {
  /** From `performance.now()`. */
  began: number;
  sales: readonly Sale[];
  promises: readonly Promised[];
  told: readonly Told[];
  /** Responses with an unexpected status code. */
  surprises: readonly string[];
  /** Every 5xx, with its body. */
  serverErrors: readonly string[];
  /** If rolling restarts were the only faults. */
  rollout?: Rollout;
  vouchers: readonly { id: number; stock: number }[];
  orders: readonly OrderRow[];
  /** The stock left at each voucher's gate, or undefined if the gate is closed. */
  gates: ReadonlyMap<number, number | undefined>;
  losses: readonly Loss[];
  /** Reservations and jobs. */
  unfinished: readonly string[];
  locks: readonly string[];
  /** Nodes that exited unexpectedly. */
  crashes: readonly string[];
  /** The number injected of each kind. */
  faults: Record<string, number>;
  /** How long faults were injected. */
  ms: number;
  /** The requested duration, in ms. */
  asked: number;
}

/**
 * The minimum number of faults: 40 a minute.
 *
 * @param ms the requested duration
 */
export function leastFaults(ms: number) {
  return Math.floor(ms / 1_500);
}

/**
 * The minimum number of accepted orders for a meaningful run: 10 a second, capped at 300.
 *
 * @param ms the requested duration
 */
export function leastOrders(ms: number) {
  return Math.min(300, Math.floor(ms / 100));
}

export function acceptedOf(promises: readonly Promised[]) {
  return new Set(promises.flatMap(({ orderId, route }) => (route === 'queued' ? [orderId] : []))).size;
}

/** Matches the response to a request rejected before any work began: by Fastify at shutdown, or by a closed gate. */
const TURNED_AWAY = /^503 .*"message":"(Service Unavailable|The sale is not open, please try again)"/;

function rolloutFigures({ failedJobs, forcedExits }: Rollout, serverErrors: readonly string[]): Figure[] {
  const failedRequests = serverErrors.filter((answer) => !TURNED_AWAY.test(answer));
  return [
    zero('jobs that failed', failedJobs),
    zero('accepted requests that got a 5xx', failedRequests),
    zero('shutdowns that did not finish', forcedExits),
  ];
}

/** The figures of a siege. */
export function figuresOf(siege: Siege): Figure[] {
  const { promises, losses, faults, asked, rollout } = siege;
  const accounts = accountsOf(siege);
  const accepted = acceptedOf(promises);
  const { lost, forgotten } = missingOf(siege);
  return [
    { name: 'orders accepted', value: accepted, good: accepted >= leastOrders(asked), details: [] },
    faultsInjected(faults, rollout?.restarts ?? leastFaults(asked)),
    zero('vouchers oversold', accounts.flatMap(oversold)),
    zero('users with several orders', accounts.flatMap(duplicates)),
    zero('accepted orders lost', lost),
    zero('books that do not add up', accounts.flatMap(notAddingUp)),
    zero(
      'promises that were not kept',
      accounts.flatMap((account) => brokenPromises(account, losses)),
    ),
    zero('wrong news of an order', wrongNews(siege)),
    zero('gates that disagree with the database', accounts.flatMap(disagreeing)),
    zero('reservations and jobs left over', siege.unfinished),
    zero('locks that nobody gets any more', siege.locks),
    zero('answers that nobody expects', siege.surprises),
    zero('nodes that ended by themselves', siege.crashes),
    ...(rollout ? rolloutFigures(rollout, siege.serverErrors) : []),
    { name: 'orders that Redis forgot with its data', value: forgotten, good: true, details: [] },
  ];
}
