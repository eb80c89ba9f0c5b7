import { describe, expect, test } from '@jest/globals';
import { CAMPAIGN_SEED } from '../../support/seed.js';
import type { Patch } from '../history/patched-copy.js';
import { testMutant } from '../history/test-mutant.js';
import { simulateSeeds } from './simulate.js';

const MIXED = ['--calls', 'mixed', '--json'];

const before = (find: string, code: string): Patch => ({ find, put: `${code} ${find}` });
const onAcquire = (code: string): Patch => before('if (share ? this.holds.find(key) : this.shares.has(key))', code);
const onRelease = (code: string): Patch => before('if (share) return this.shares.release(command);', code);
const withLimit = (limit: string): Patch => ({ find: '?? 0) + permits <= limit', put: `?? 0) + permits <= ${limit}` });

/** What the memory store does wrong, and the rule that this must break. */
const MUTANTS: [fault: string, patch: Patch, violation: RegExp][] = [
  [
    'gives a held lock to a second caller',
    { find: 'if (!hold && this.queues.size(key) === 0)', put: 'if (this.queues.size(key) === 0)' },
    /: overlap: /,
  ],
  ['frees a lock for every caller', onAcquire('this.holds.remove(key);'), /: overlap: /],
  [
    'mints a smaller token',
    {
      find: 'makeOwner(key, { member, leaseMs }) { const token =',
      put: 'makeOwner(key, { member, leaseMs }) { const token = (/[369]$/.test(member) ? -1e9 : 0) +',
    },
    /: order: /,
  ],
  [
    'serves the last waiter first',
    { find: 'byArrival.set(waiter, place)', put: 'byArrival.set(waiter, -place)' },
    /: fairness: /,
  ],
  [
    'frees a lock that it reports as kept',
    { find: 'expiresAt: leaseNow() + cooldownMs', put: 'expiresAt: leaseNow()' },
    /: minHold: /,
  ],
  [
    'forgets its waiters',
    before('const holder = hold ?? this.grantNext(key, member);', 'this.queues.drop(key, member);'),
    /: (liveness|fairness): /,
  ],
  ['sends no grants', { find: 'this.inboxes.notify({ key, member, token });', put: '' }, /: free key: /],
  ['releases nothing', onRelease("return { status: 'released' };"), /: (free key|liveness|left behind): /],
  [
    'leaves a queue behind',
    onRelease(
      'if (!share && token === undefined) queueMicrotask(() => this.queues.join(key, `left-${member}`, {}, () => 1));',
    ),
    /: left behind: /,
  ],
  ['lets everybody share', withLimit('Infinity'), /: overlap: /],
  ['has one permit too many', withLimit('(limit === 3 ? 4 : limit)'), /: overlap: .* "pool"/],
  [
    'lets readers in beside a writer',
    withLimit('(limit > 3 && permits === 1 ? 2 * limit : limit)'),
    /: (overlap|order): .* "doc"/,
  ],
  [
    'shortens the leases of other holders',
    onAcquire(`for (const holder of this.shares.holdersOf(key)) {
      holder.expiresAt = Math.min(holder.expiresAt, leaseNow() + leaseMs / 2);
      this.shares.scheduleExpiry(key, holder);
    }`),
    /: (overlap|fairness): /,
  ],
  [
    'lets small requests pass the queue',
    {
      find: 'if (this.queues.size(key) === 0 && this.hasRoomFor(key, share))',
      put: 'if (this.hasRoomFor(key, share))',
    },
    /: fairness: /,
  ],
  [
    'keeps callers that leave the queue of a shared lock',
    onRelease("if (share && token === undefined) return { status: 'lost' };"),
    /: (free key|liveness|left behind): /,
  ],
];

describe('A simulation with mixed calls', () => {
  test('finds no broken rule in 100 seeds', async () => {
    const { code, figures } = await simulateSeeds(CAMPAIGN_SEED, 100, ...MIXED);
    expect({ code, broken: figures['broken rules']?.details }).toEqual({ code: 0, broken: [] });
    expect(figures['acquisitions']?.value).toBeGreaterThan(3_000);
  }, 600_000);

  for (const [fault, patch, violation] of MUTANTS) {
    testMutant(`detects a store that ${fault}`, patch, async (copy) => {
      const { figures } = await simulateSeeds(1, 300, ...MIXED, '--topology', 'memory', '--library', copy.folder);
      expect(figures['broken rules']?.details).toEqual([expect.stringMatching(violation)]);
    });
  }
});
