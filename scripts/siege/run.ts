import { inject } from '../../testkit/campaign/inject.ts';
import { randomOf } from '../../testkit/campaign/plan.ts';
import type { Cleanup } from '../../testkit/cleanup.ts';
import type { Database } from '../../testkit/sale/database.ts';
import { until } from '../../testkit/until.ts';
import { Crowd } from './crowd.ts';
import { faultsOf } from './faults.ts';
import type { readOptions } from './options.ts';
import { buildPlace } from './place.ts';
import { untilQuiet } from './quiet.ts';
import { acceptedOf, leastFaults, leastOrders, type Siege } from './report.ts';
import { rollingRestarts } from './rolling.ts';
import { Sales } from './sales.ts';

const NODES = 4;

/** The pause between two faults, in ms. */
const PAUSES = { min: 500, max: 1_300 };

/** The longest wait for the sale to resume before the next fault, in ms. */
const GOES_ON_WITHIN_MS = 2_000;

/** The users' timeout during rolling restarts, in ms. A user who gave up early would miss a 5xx. */
const ROLLING_PATIENCE_MS = 30_000;

/** The time limit for a run that a slow machine extends to reach enough orders and faults. */
const longest = (ms: number) => Math.max(4 * ms, 90_000);

/** How long accepted orders may take to become final, in ms. The reconciler treats one as overdue after 30 s. */
const SETTLES_WITHIN_MS = 90_000;

/** Sells vouchers while injecting faults into everything the sale depends on, then collects the final state. */
export async function run(
  options: Pick<ReturnType<typeof readOptions>, 'ms' | 'seed' | 'fsync' | 'break' | 'restarts'>,
  cleanup: Cleanup,
  {
    said = () => undefined,
    nodes = NODES,
    only,
    settlesWithinMs = SETTLES_WITHIN_MS,
    mixed = true,
  }: {
    said?: (line: string) => void;
    nodes?: number;
    /** Injects only these kinds of fault. */
    only?: readonly string[];
    settlesWithinMs?: number;
    /** Whether some users take the locked route. */
    mixed?: boolean;
  } = {},
): Promise<Siege> {
  const { ms, seed, restarts } = options;
  const place = await buildPlace(options, nodes, cleanup);
  const { redis, database, fleet, saleAdmin } = place;
  const rolling = restarts ? await rollingRestarts(place, restarts, cleanup) : undefined;
  const random = randomOf(seed);
  const sales = new Sales((stock) => newVoucher(database, stock), random, mixed);
  const began = performance.now();
  const crowd = new Crowd(fleet.urls, sales, random, rolling && ROLLING_PATIENCE_MS);

  const { faults, passed } = rolling ?? faultsOf({ ...place, crowd }, options);
  const chosen = Object.entries(faults).filter(([kind]) => only?.includes(kind) ?? true);
  const injected = await inject(Object.fromEntries(chosen), {
    seed,
    pauses: PAUSES,
    ready: () => crowd.goesOn(GOES_ON_WITHIN_MS),
    isOver: (elapsed, count) =>
      count >= (restarts ?? 0) &&
      (elapsed >= longest(ms) ||
        (elapsed >= ms && count >= (restarts ?? leastFaults(ms)) && acceptedOf(crowd.promises) >= leastOrders(ms))),
    said,
  });
  await crowd.leave();
  await passed();
  said('All is well again. Waiting for what was accepted …');
  const quiet = await untilQuiet({ nodes: fleet.nodes, sales: sales.all, saleAdmin }, settlesWithinMs);
  await fleet.stop();
  return {
    began,
    asked: ms,
    sales: sales.all,
    promises: crowd.promises,
    told: crowd.told,
    surprises: crowd.surprises,
    serverErrors: crowd.serverErrors,
    rollout: rolling?.rollout,
    vouchers: await database.rows('SELECT id, stock FROM seckill_voucher'),
    orders: await database.rows('SELECT id, voucherId, userId, status, reason FROM voucher_order'),
    losses: redis.losses,
    locks: await saleAdmin.stuckLocks(),
    crashes: fleet.crashes,
    ...quiet,
    ...injected,
  };
}

/** Puts a voucher on sale, retrying until the database is up. */
async function newVoucher(database: Database, stock: number) {
  let id = 0;
  await until('the database takes a new voucher', async () => (id = await database.newVoucher(stock)) > 0);
  return id;
}
