import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { checkHistory, type Violation } from '../../../testkit/history/history.ts';
import { PatchedCopy } from './patched-copy.js';
import { RULES, type Rule } from './rules.js';
import * as scenarios from './scenarios.js';
import { Harness } from './harness.js';

interface Proof extends Rule {
  readonly scenario: scenarios.Scenario;
  readonly kind?: Violation['kind'];
}

const proofs: Proof[] = [
  { ...RULES.onlyOwnersRelease, scenario: scenarios.lateReleaseBeforeAWaiter },
  { ...RULES.onlyOwnersReleaseAlone, scenario: scenarios.lateRelease },
  { ...RULES.leaseEnds, scenario: scenarios.cutOffHolder },
  { ...RULES.leaseCountsFromBefore, scenario: scenarios.lateAnswer },
  { ...RULES.freshMembers, scenario: scenarios.repeatedLeave },
  { ...RULES.grantGivesNoTime, scenario: scenarios.lateGrant },
  { ...RULES.answerBehindGrant, scenario: scenarios.answerBehindGrant },
  { ...RULES.confirmedGrant, scenario: scenarios.confirmedGrant },
  { ...RULES.reservedTokens, scenario: scenarios.handOver, kind: 'order' },
];

describeWithRedisServer('The history checker detects a library that lacks this rule:', () => {
  const fixture = LockFixture.use();
  let intact: PatchedCopy;

  beforeAll(async () => (intact = await PatchedCopy.make()));

  afterAll(async () => intact.remove());

  /** Plays a scenario with a copy of the library, and judges what was recorded. */
  async function play(scenario: scenarios.Scenario, copy: PatchedCopy): Promise<Violation[]> {
    const harness = new Harness(fixture, copy);
    try {
      await scenario(harness);
    } finally {
      await harness.finish();
    }
    return checkHistory(harness.records);
  }

  test.each(proofs)('$rule', async ({ scenario, patch, kind = 'overlap' }) => {
    const patched = await PatchedCopy.make([patch]);
    const [withRule, without] = await Promise.allSettled([play(scenario, intact), play(scenario, patched)]);
    await patched.remove();
    expect(withRule).toEqual({ status: 'fulfilled', value: [] });
    expect(without).toMatchObject({
      status: 'fulfilled',
      value: expect.arrayContaining([expect.objectContaining({ kind })]),
    });
  });

  test('a patch that no longer matches throws an error', async () => {
    const patch = { find: 'no such text', put: '' };
    await expect(PatchedCopy.make([patch])).rejects.toThrow('has 0 times what is to be taken out: no such text');
    await expect(PatchedCopy.make([{ ...patch, find: 'lease' }])).rejects.toThrow(/has \d+ times/);
  });
});
