import { routes, type Route } from '../../testkit/sale/clicks.ts';
import { textTable } from '../../testkit/table.ts';
import type { Results } from './claims.ts';
import { sale } from './sale.ts';
import { rounds, speedSale } from './speed.ts';

/** The routes' display names. */
export const routeNames: Record<Route, string> = {
  'in-process': 'mutex per process',
  simple: '@Locked, not renewed',
  locked: '@Locked',
  queued: 'queued route',
};

/** Formats the closing summary, for a reader who has only run the demo. */
export function ending({ unprotected, protected: guarded, speed, cron, takeover, killedRun }: Results) {
  const { 'in-process': mutex, locked } = unprotected;
  const sold = [...new Set(routes.map((route) => guarded[route].orders))].join(' or ');
  const faster = speed.queued.perSecond / speed.locked.perSecond;
  return `
Three nodes (processes of the example app) offered ${sale.stock} vouchers to ${sale.users} users, at most one per user.
Each user sent an order to all three nodes at once. The sale ran on four routes, each protected
differently: first with the database's own checks off, then with them on.

1. A mutex in each process is not enough, because a node can't see the other nodes' mutexes:
   ${orders(mutex.duplicates)} went to users who already had a voucher.
2. With @Locked, all nodes share a lock in Redis, and ${orders(locked.duplicates)} went to such users. But each user has
   a separate lock, which doesn't protect the shared stock: ${locked.oversold > 0 ? `it was oversold by ${locked.oversold}` : 'only luck kept it from being oversold'}.
3. So the database checks too: a conditional update ("stock > 0") prevents overselling, and a unique
   index rejects a user's second order. With these checks on, every route sold ${sold} vouchers.
4. On the queued route, a Redis script (the gate) accepts or rejects each order at once, and a worker
   saves it later. To compare speed, each route ran ${rounds} more sales, with ${speedSale.users} users and ${speedSale.stock} vouchers:

${speedTable(speed)}

   Half of the responses arrived within the median wait, and 99% within the p99 wait. The last column is
   the mean of the sales. "Not renewed" means that the lock expires after a fixed time, even during the work.
   The queued route sent ${faster.toFixed(1)} times as many responses a second as @Locked.
   The mutex needs no Redis, but in step 3 the unique index had to reject ${orders(guarded['in-process'].indexHits)} that it let through.
5. @CronLocked lets one node run a scheduled task each time it is due (a tick). On three nodes,
   the task had ${cron.ticks} ticks, and ran ${cron.runs} times in total.${explainMissed(cron.missed)}
6. A lock has a lease: the time after which it expires, unless its holder renews it. The demo killed a holder
   with a lease of ${seconds(takeover.ttl)}, and a waiting process got the lock ${seconds(takeover.ms)} later.
7. The demo killed ${killedRun.killed} while it ran the scheduled task, whose lease is ${seconds(killedRun.ttl)}.
   ${seconds(killedRun.ms)} later, ${killedRun.finishedBy} ran the same tick again (attempt ${killedRun.attempt}) and finished it.
`;
}

function explainMissed(count: number): string {
  if (count === 0) return '';
  return `
   The library reported ${count === 1 ? '1 tick' : `${count} ticks`} as missed. If several ticks pass during a slow run or a stall,
   as on a busy machine, the task catches up only the latest one, and the library reports the others.`;
}

const orders = (count: number) => (count === 1 ? '1 order' : `${count || 'no'} orders`);

const seconds = (ms: number) => `${(ms / 1_000).toFixed(1)} s`;

function speedTable(speed: Results['speed']) {
  const head = ['route', 'responses/s', 'median wait', 'p99 wait', 'all orders saved in'];
  const rows = routes.map((route) => {
    const { perSecond, p50, p99, written } = speed[route];
    return [routeNames[route], perSecond, `${p50} ms`, `${p99} ms`, `${written} ms`];
  });
  return textTable([head, ...rows], [0]).replace(/^/gm, '   ');
}
