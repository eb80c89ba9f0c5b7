import { describe, expect, test } from '@jest/globals';
import type { LockStore } from 'nestjs-redis-lock/store';
import { SaysKeptButFrees } from '../../store/contract/broken-leases.js';
import { KeepsSharersWhoLeave, LetsEverybodyShare, LetsSmallOnesPass } from '../../store/contract/broken-shares.js';
import { EverybodyGetsIn, ReleasesNothing } from '../../store/contract/broken-locks.js';
import { LastComeFirstServed } from '../../store/contract/broken-queues.js';
import { Store } from '../../store/contract/store.js';
import * as broken from './broken-stores.js';
import { withFakeTimers } from '../../support/no-time.js';
import { locksProperty } from './locks-property.js';
import { MemoryWorld } from './memory-world.js';
import { violation } from './runs.js';
import { plain, shared, type KindsOfRuns } from './steps.js';

type Broken = [Type: new () => LockStore, rule: RegExp];

const sharedStores: Broken[] = [
  [LetsEverybodyShare, /has too many holders/],
  [broken.OnePermitMore, /has too many holders/],
  // A reader that comes in beside a writer may get the lock sooner than the writer, whose grant is a message.
  [broken.ReadersBesideWriters, /doc has too many holders|got token \d+, not above/],
  // Whoever comes next comes too early, whatever is noticed first.
  [broken.ShortensOtherLeases, /has too many holders|overtook/],
  // It throws out who waits, who may have been granted permits by then.
  [LetsSmallOnesPass, /overtook|not above|has too many holders/],
  [KeepsSharersWhoLeave, /left behind|still wait/],
];

const stores: Broken[] = [
  // The token it makes up may be the one that the other was granted by a message.
  [broken.GivesTheLockToTwo, /has too many holders|got token \d+, not above/],
  [EverybodyGetsIn, /has too many holders/],
  [broken.MintsASmallerToken, /got token \d+, not above/],
  [LastComeFirstServed, /overtook/],
  [SaysKeptButFrees, /before minHold was over/],
  [broken.ForgetsWhoWaits, /still wait|overtook/],
  [ReleasesNothing, /left behind|still wait/],
  [broken.LeavesItsQueue, /left behind: .* for/],
];

/** Bounded, so that a property that cannot fail is found out; about every twentieth run finds the rarest violation. */
const LIMIT_MS = 100_000;
const RUNS = { numRuns: 400, endOnFailure: true, interruptAfterTimeLimit: LIMIT_MS };

describe('The property of random callers', () => {
  test.each([plain, shared])('holds for a store that follows every rule', async ({ everything }) => {
    expect(
      await violation(
        locksProperty(() => new MemoryWorld(new Store()), everything),
        { ...RUNS, numRuns: 5 },
      ),
    ).toBeUndefined();
  });

  test.each([...stores.map((each) => rowOf(each, plain)), ...sharedStores.map((each) => rowOf(each, shared))])(
    'is violated by $store: $rule',
    async ({ Type, rule, peace }) => {
      expect(
        await withFakeTimers(async () =>
          violation(
            locksProperty(() => new MemoryWorld(new Type()), peace, rule),
            RUNS,
          ),
        ),
      ).toMatch(rule);
    },
    2 * LIMIT_MS,
  );
});

function rowOf([Type, rule]: Broken, { peace }: KindsOfRuns) {
  return { store: Type.name, Type, rule, peace };
}
