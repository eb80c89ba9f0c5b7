import { routes, type Route } from '../../testkit/sale/clicks.ts';
import type { CronResult } from './cron.ts';
import type { KilledRun } from './killed-run.ts';
import { sale, type SaleResult } from './sale.ts';
import type { Speed } from './speed.ts';

const expectedAnswers = ['201', '202', '400', '429'];

/** What --json prints. */
export interface Results {
  unprotected: Record<Route, SaleResult>;
  protected: Record<Route, SaleResult>;
  speed: Record<Route, Speed>;
  cron: CronResult;
  takeover: { ms: number; ttl: number };
  killedRun: KilledRun;
}

/** Returns the demo's claims that the results don't support. */
export function brokenClaims({ unprotected, protected: guarded, speed, cron, takeover, killedRun }: Results): string[] {
  const claims: [claim: string, holds: boolean][] = [
    [
      'With database checks off, a mutex per process lets duplicate orders through',
      unprotected['in-process'].duplicates > 0,
    ],
    [
      'With database checks off, a lock without renewal lets no duplicate order through',
      unprotected.simple.duplicates === 0,
    ],
    ['With database checks off, the renewed lock lets no duplicate order through', unprotected.locked.duplicates === 0],
    [
      `With database checks off, the queued route sells exactly ${sale.stock} vouchers, one per user`,
      sellsAll(unprotected.queued),
    ],
    ['With @Locked, the unique index never has to reject an order', guarded.locked.indexHits === 0],
    ['The queued route handles more requests a second than @Locked', speed.queued.perSecond > speed.locked.perSecond],
    ['The scheduled task fires on every node', cron.firedOn === cron.byNode.length],
    ['No tick of the scheduled task runs twice', cron.doubled === 0],
    ['Every tick of the scheduled task runs, or is reported as missed', cron.lost === 0],
    ['The lock of a killed holder is free when its lease ends, not before', takeover.ms >= takeover.ttl / 2],
    [
      'When the lease of a killed holder ends, a waiting process gets the lock at most 1 s later',
      takeover.ms <= takeover.ttl + 1_000,
    ],
    ['If a node is killed during a tick, the second attempt finishes that tick', killedRun.attempt === 2],
    ['The tick of a killed node runs again at most 10 s after its lease ends', killedRun.ms <= killedRun.ttl + 10_000],
  ];
  for (const route of routes) {
    claims.push([
      `With database checks on, the ${route} route sells exactly ${sale.stock} vouchers, one per user`,
      sellsAll(guarded[route]),
    ]);
    const answers = { ...unprotected[route].answers, ...guarded[route].answers };
    claims.push([
      `The ${route} route responds only with the HTTP statuses ${expectedAnswers.join(', ')}`,
      Object.keys(answers).every((status) => expectedAnswers.includes(status)),
    ]);
  }
  return claims.filter(([, holds]) => !holds).map(([claim]) => claim);
}

function sellsAll({ orders, duplicates, oversold }: SaleResult) {
  return orders === sale.stock && duplicates === 0 && oversold === 0;
}
