import { routes } from '../lib/sale/clicks.mjs';
import { textTable } from '../lib/table.mjs';
import { sale } from './sale.mjs';
import { rounds, speedSale } from './speed.mjs';

/** The routes' display names. @type {Record<import('../lib/sale/clicks.mjs').Route, string>} */
export const ways = {
  'in-process': 'a mutex in each node',
  simple: 'a lock in Redis for 10 s',
  locked: 'a lock in Redis, renewed',
  queued: 'a gate in Redis, then a queue',
};

/**
 * Formats the closing summary, for a reader who has only run the demo.
 *
 * @param {import('./claims.mjs').Results} results
 */
export function ending({ unprotected, protected: guarded, speed, cron, takeover, killedRun }) {
  const { 'in-process': mutex, locked } = unprotected;
  const sold = [...new Set(routes.map((route) => guarded[route].orders))].join(' or ');
  const faster = speed.queued.perSecond / speed.locked.perSecond;
  return `
${sale.stock} vouchers, ${sale.users} users, and each of them clicked on three nodes at once. What you have seen:

1. A mutex in each node is not enough, because no node sees the locks of the others: ${orders(mutex.duplicates)} went to
   users who had one already.
2. All nodes see a lock in Redis, and ${orders(locked.duplicates)} went to such users. But this lock guards one user, not the
   stock that all share: ${locked.oversold > 0 ? `${locked.oversold} vouchers were sold that did not exist` : 'only luck kept it from being oversold'}.
3. So the database has the last word, with a unique index and "stock > 0" in its statement. Then every
   way sold ${sold}.
4. It is faster to decide early. A gate in Redis says at once who gets a voucher, and a queue writes the
   orders later. The ways took turns at ${rounds} more sales each, with ${speedSale.users} users and a voucher for everybody:

${speedTable(speed)}

   The gate answered ${faster.toFixed(1)} times as many clicks a second as the lock. The mutex needs no Redis, but makes
   more work for the database, which in step 3 rolled back ${orders(guarded['in-process'].indexHits)} that the mutex let through.
5. A scheduled job was due ${cron.ticks} times on three nodes, and ran ${cron.runs} times in all.
6. A process was killed while it held a lock. The next one had to wait for ${seconds(takeover.ms)}: until the lease of
   ${seconds(takeover.ttl)} was over.
7. ${killedRun.killed} was killed in the middle of the scheduled job. ${seconds(killedRun.ms)} later, ${killedRun.finishedBy} began attempt ${killedRun.attempt} of the
   same tick and finished it.
`;
}

/** @param {number} count */
const orders = (count) => (count === 1 ? '1 order' : `${count || 'no'} orders`);

/** @param {number} ms */
const seconds = (ms) => `${(ms / 1_000).toFixed(1)} s`;

/** @param {import('./claims.mjs').Results['speed']} speed */
function speedTable(speed) {
  const head = ['', 'responses/s', 'p50', 'p99', 'all orders saved in'];
  const rows = routes.map((route) => {
    const { perSecond, p50, p99, written } = speed[route];
    return [ways[route], perSecond, `${p50} ms`, `${p99} ms`, `${written} ms`];
  });
  return textTable([head, ...rows], [0]).replace(/^/gm, '   ');
}
