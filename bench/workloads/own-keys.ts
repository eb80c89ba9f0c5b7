import { startCluster } from '../../testkit/topologies/index.ts';
import { Callers, WORK_MS } from '../lib/callers.ts';
import { measure } from '../lib/measure.ts';
import { waitsOf } from '../lib/numbers.ts';
import type { RoundContext, Workload } from './index.ts';
import { columns } from './nodes.ts';
import { isOwn, locks } from './takes.ts';

/**
 * Callers of one process that never have to wait for each other.
 *
 * @param options how many callers of a key may be inside, and for how long
 */
export async function onFreeKeys(
  { open, counters, repeat }: RoundContext,
  count: number,
  keyOf: (caller: number, turn: number) => string,
  { limit = 1, holdMs = 0 }: { limit?: number; holdMs?: number } = {},
) {
  const user = await open();
  return repeat(3_000, async (ms) => {
    const callers = new Callers(user, holdMs, limit);
    const result = await measure(counters, async () => {
      callers.start(count, keyOf);
      await callers.record(ms);
      await callers.finish();
      return { ops: callers.obtained };
    });
    const msPerOp = 1_000 / Number(result.opsPerSecond);
    return { ...result, ...waitsOf(callers.waits), msPerOp, failures: callers.failures };
  });
}

export const single: Workload = {
  name: 'single',
  title: 'One caller, a new key each time',
  takes: (competitor) => locks(competitor) || competitor.group === 'single',
  staysWarm: true,
  run: (context) => onFreeKeys(context, 1, (_, turn) => `key:${turn}`),
};

export const ownKeys: Workload = {
  name: 'own-keys',
  title: '64 callers of one process, each on a key of its own',
  takes: (competitor) => locks(competitor) || competitor.group === 'metrics',
  staysWarm: true,
  run: (context) => onFreeKeys(context, 64, (caller) => `key:${caller}`),
};

export const ownKeys8: Workload = {
  name: 'own-keys-8',
  title: '8 callers of one process, each on a key of its own',
  takes: locks,
  staysWarm: true,
  run: (context) => onFreeKeys(context, 8, (caller) => `key:${caller}`),
};

export const ownKeysHeld: Workload = {
  name: 'own-keys-held',
  title: `${ownKeys.title}, held ${WORK_MS} ms`,
  takes: locks,
  staysWarm: true,
  run: (context) => onFreeKeys(context, 64, (caller) => `key:${caller}`, { holdMs: WORK_MS }),
};

export const ownKeysSemaphore: Workload = {
  ...ownKeysHeld,
  name: 'own-keys-semaphore',
  title: `64 callers of one process, each on a semaphore of its own, held ${WORK_MS} ms`,
  takes: ({ group }) => group === 'semaphore',
};

export const ownKeysCluster: Workload = {
  ...ownKeys,
  name: 'own-keys-cluster',
  title: `${ownKeys.title}, in a Cluster of three masters`,
  takes: (competitor) => isOwn(competitor) || competitor.name === 'redis-semaphore',
  columns,
  async run(context, competitor) {
    const { seeds } = await startCluster({ replicasPerMaster: 0 });
    return ownKeys.run({ ...context, open: () => context.open({ cluster: seeds }) }, competitor);
  },
};

export const ownKeysNodes: Workload = {
  ...ownKeys,
  name: 'own-keys-nodes',
  title: `${ownKeys.title}, on five independent servers`,
  takes: ({ group }) => group === 'nodes',
  columns,
};
