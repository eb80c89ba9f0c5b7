import { describe, expect, test } from '@jest/globals';
import { IS_FULL_RUN } from '../../../../testkit/full-run.mjs';
import { SEED } from '../../../support/assertions/seed.js';
import { VirtualFixture, type Backend } from '../../../support/virtual/virtual-fixture.js';
import { runWorkload, type Cost } from './run-workload.js';
import { FAULTS, workloadsOn, type Workload } from './workloads.js';

/** Roughly how many callers wait in the two runs of a workload. */
const [FEW, MANY] = [10, 100];

/** In how many of the 32 settings each load runs. In a full run, that takes under five minutes. */
const SETTINGS_PER_LOAD = IS_FULL_RUN ? 16 : 1;

const totalOf = ({ perCall }: Cost): number => Object.values(perCall).reduce((sum, count) => sum + count, 0);

/**
 * The factor by which a call's cost may differ. Processes that race for a key on Redlock are exempt from the usual one:
 * each release wakes those that still wait, and they start their backoff over if they lose. So the cost follows their
 * number, which is a matter of chance, and is higher in a longer run.
 */
function toleranceOf(backend: Backend, { lock, processes }: Workload): number {
  return backend === 'redlock' && processes > 1 && ['plain', 'two keys'].includes(lock) ? 2.5 : 1.25;
}

/** Describes how the cost has grown, or returns undefined if it hasn't. */
function growthOf(few: Cost, many: Cost, tolerance: number): string | undefined {
  // A fault can make each waiter and bystander poll twice, and a short run may be over before that.
  if (totalOf(many) <= tolerance * totalOf(few) + 2) return undefined;
  const grown = Object.entries(many.perCall)
    .map(([name, after]) => ({ name, before: few.perCall[name] ?? 0, after }))
    .filter(({ before, after }) => after > tolerance * before + 0.1)
    .map(({ name, before, after }) => `${name} from ${before.toFixed(2)} to ${after.toFixed(2)}`);
  const [before, after] = [few, many].map((cost) => totalOf(cost).toFixed(2));
  return `${before} commands per call with ${FEW} waiters, but ${after} with ${MANY}: ${grown.join(', ')}`;
}

describe.each(['redis', 'redlock'] as const)('On %s, ten times as many waiters cost no more per call:', (backend) => {
  const fixture = VirtualFixture.use(backend);

  test.each(workloadsOn(backend, SETTINGS_PER_LOAD, SEED))(
    '$lock; $arrival; $fault; minHold: $minHold, many keys: $manyKeys, processes: $processes, bystanders: $bystanders',
    async (workload) => {
      const few = await runWorkload(fixture, workload, FEW);
      const many = await runWorkload(fixture, workload, MANY);
      expect(growthOf(few, many, toleranceOf(backend, workload))).toBeUndefined();
      // Each subscription makes all waiters of a process poll, on every key.
      expect(many.subscriptions).toBeLessThanOrEqual(FAULTS[workload.fault].subscriptions * workload.processes);
    },
  );
});
