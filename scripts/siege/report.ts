import { faultsInjected, zero } from '../../testkit/campaign/figures.ts';
import {
  accountsOf,
  brokenPromises,
  disagreeing,
  duplicates,
  missingOf,
  notAddingUp,
  oversold,
  wrongNews,
} from './accounts.ts';

/** @typedef {import('../../testkit/campaign/figures.ts').Figure} Figure */

/**
 * The results of a siege.
 *
 * @typedef {object} Siege
 * @property {number} began from `performance.now()`
 * @property {readonly import('./sales.ts').Sale[]} sales
 * @property {readonly import('./crowd.ts').Promised[]} promises
 * @property {readonly import('./crowd.ts').Told[]} told
 * @property {readonly string[]} surprises responses with an unexpected status code
 * @property {readonly string[]} serverErrors every 5xx, with its body
 * @property {import('./rolling.ts').Rollout} [rollout] if rolling restarts were the only faults
 * @property {readonly { id: number, stock: number }[]} vouchers
 * @property {readonly import('./accounts.ts').OrderRow[]} orders
 * @property {ReadonlyMap<number, number | undefined>} gates the stock left at each voucher's gate, or undefined if the
 *   gate is closed
 * @property {readonly import('./durable-redis.ts').Loss[]} losses
 * @property {readonly string[]} unfinished reservations and jobs
 * @property {readonly string[]} locks
 * @property {readonly string[]} crashes nodes that exited unexpectedly
 * @property {Record<string, number>} faults the number injected of each kind
 * @property {number} ms how long faults were injected
 * @property {number} asked the requested duration, in ms
 */

/**
 * The minimum number of faults: 40 a minute.
 *
 * @param {number} ms the requested duration
 */
export function leastFaults(ms) {
  return Math.floor(ms / 1_500);
}

/**
 * The minimum number of accepted orders for a meaningful run: 10 a second, capped at 300.
 *
 * @param {number} ms the requested duration
 */
export function leastOrders(ms) {
  return Math.min(300, Math.floor(ms / 100));
}

/** @param {readonly import('./crowd.ts').Promised[]} promises */
export function acceptedOf(promises) {
  return new Set(promises.flatMap(({ orderId, route }) => (route === 'queued' ? [orderId] : []))).size;
}

/** Matches the response to a request rejected before any work began: by Fastify at shutdown, or by a closed gate. */
const TURNED_AWAY = /^503 .*"message":"(Service Unavailable|The sale is not open, please try again)"/;

/**
 * @param {import('./rolling.ts').Rollout} rollout
 * @param {readonly string[]} serverErrors
 * @returns {Figure[]}
 */
function rolloutFigures({ failedJobs, forcedExits }, serverErrors) {
  const failedRequests = serverErrors.filter((answer) => !TURNED_AWAY.test(answer));
  return [
    zero('jobs that failed', failedJobs),
    zero('accepted requests that got a 5xx', failedRequests),
    zero('shutdowns that did not finish', forcedExits),
  ];
}

/**
 * The figures of a siege.
 *
 * @param {Siege} siege
 * @returns {Figure[]}
 */
export function figuresOf(siege) {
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
