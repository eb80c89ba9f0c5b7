import { routes } from '../lib/sale/clicks.mjs';
import { watchedSeconds } from './cron.mjs';
import { sale } from './sale.mjs';

const expectedAnswers = ['201', '202', '400', '429'];

/** @typedef {import('../lib/sale/clicks.mjs').Route} Route */

/**
 * @typedef {object} Results what --json prints
 * @property {Record<Route, import('./sale.mjs').SaleResult>} unprotected
 * @property {Record<Route, import('./sale.mjs').SaleResult>} protected
 * @property {Record<Route, import('./speed.mjs').Speed>} speed
 * @property {import('./cron.mjs').CronResult} cron
 * @property {{ ms: number, ttl: number }} takeover
 * @property {import('./killed-run.mjs').KilledRun} killedRun
 */

/**
 * Returns the demo's claims that the results don't support.
 *
 * @param {Results} results
 * @param {number} wrongTicks
 * @returns {string[]}
 */
export function brokenClaims({ unprotected, protected: guarded, speed, cron, takeover, killedRun }, wrongTicks) {
  /** @type {[claim: string, holds: boolean][]} */
  const claims = [
    [
      'A: without the safety nets the lock in the process lets duplicates through',
      unprotected['in-process'].duplicates > 0,
    ],
    ['A: the fixed lease lets no duplicate through', unprotected.simple.duplicates === 0],
    ['A: the renewed lock lets no duplicate through', unprotected.locked.duplicates === 0],
    [`A: the gate sells exactly ${sale.stock}, one a user`, sellsAll(unprotected.queued)],
    ['B: under the renewed lock the unique index never has to step in', guarded.locked.indexHits === 0],
    ['Speed: the gate answers more requests a second than the lock', speed.queued.perSecond > speed.locked.perSecond],
    [`Cron: there were at least ${watchedSeconds - 2} ticks`, cron.ticks >= watchedSeconds - 2],
    ['Cron: runs = ticks, one run in each', cron.runs === cron.ticks && wrongTicks === 0],
    ['Takeover: after the lease of the killed holder, not before', takeover.ms >= takeover.ttl / 2],
    ['Takeover: at most 1 s later', takeover.ms <= takeover.ttl + 1_000],
    ['Killed run: the second attempt finishes it', killedRun.attempt === 2],
    ['Killed run: at most 10 s after its lease', killedRun.ms <= killedRun.ttl + 10_000],
  ];
  for (const route of routes) {
    claims.push([`B: ${route} sells exactly ${sale.stock}, one a user`, sellsAll(guarded[route])]);
    const answers = { ...unprotected[route].answers, ...guarded[route].answers };
    claims.push([
      `${route}: answers ${expectedAnswers.join(', ')} and nothing else`,
      Object.keys(answers).every((status) => expectedAnswers.includes(status)),
    ]);
  }
  return claims.filter(([, holds]) => !holds).map(([claim]) => claim);
}

/** @param {import('./sale.mjs').SaleResult} result */
function sellsAll({ orders, duplicates, oversold }) {
  return orders === sale.stock && duplicates === 0 && oversold === 0;
}
