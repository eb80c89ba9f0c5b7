import { expect, test } from '@jest/globals';
import { refuseDuringWork } from '../../../scripts/chaos/refusal.ts';
import { start } from '../../../scripts/chaos/topologies.ts';
import { REFUSALS, type Refusal } from '../../../testkit/campaign/refusals.ts';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { testMutant } from '../history/test-mutant.js';
import { REFUSAL_MUTANTS } from '../history/refusal-mutants.js';

async function brokenRules(refusal: Refusal, library?: string): Promise<string[]> {
  const servers = await start.single([]);
  try {
    return await refuseDuringWork(servers, refusal, library);
  } finally {
    await servers.stop();
  }
}

describeWithRedisServer('Refused writes in chaos', () => {
  test.each(REFUSALS)(
    'break no rule: %s',
    async (refusal) => {
      expect(await brokenRules(refusal)).toEqual([]);
    },
    120_000,
  );

  for (const [refusal, what, patch] of [
    ['OOM', 'a call hangs while Redis is full', REFUSAL_MUTANTS.noResultWhenFull],
    ['NOREPLICAS', 'the finished run is not recorded', REFUSAL_MUTANTS.endOfRunSentOnce],
    ['NOREPLICAS', 'the payment runs twice', REFUSAL_MUTANTS.resultSentOnce],
    ['MISCONF', 'the refusal is not logged', REFUSAL_MUTANTS.nothingLogged],
  ] as const) {
    testMutant(`detect a faulty library: ${refusal}, ${what}`, patch, async (copy) => {
      expect(await brokenRules(refusal, copy.path)).toContain(`${refusal}: ${what}`);
    });
  }
});
