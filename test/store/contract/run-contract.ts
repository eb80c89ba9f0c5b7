import { beforeAll, describe, expect, test } from '@jest/globals';
import type { LockStore } from 'nestjs-redis-lock/store';
import type { StoreCheck, StorePart, StoreUnderTest } from 'nestjs-redis-lock/testing';
import { deferred, type Deferred } from '../../support/time/wait-for.js';

/** How many checks run at a time. They wait most of the time, but each connects anew. */
const SIDE_BY_SIDE = 12;

/** What the store of Redlock lacks. */
export const REDLOCK_WITHOUT: readonly StorePart[] = ['answers', 'fences', 'joins', 'queue', 'shares'];

/** Together they send each command of a store, and receive each kind of reply and message. */
const EACH_COMMAND = [
  'has every capability not listed in "lacks"',
  'gives a free key to the first member, and reports the holder to the second',
  'replies separately to each renewal in a batch',
  'keeps keys apart',
  'opens an inbox on request, and reports each opening',
  'grants a released key to the first waiter, and notifies its client',
  'makes a successor the owner in the reply if it is first in the queue',
  'stores a result unchanged, replacing the previous one',
  'remembers the highest token separately for each name',
  'replies to a ping with the round-trip time and no problems',
  'admits holders until all permits are taken',
  'reduces a holder to one permit, and grants the others',
  'lets a member join a lock, and frees the lock when its last owner leaves',
  'does not hand off a lock that was already joined',
  'lists each matching lock once, in pages within the limit',
  'describes all holders of shares, and force-releases a single one',
];

/**
 * The checks for another way to the same servers. That changes how commands and replies travel; what the scripts do with
 * them is known from the whole contract on one of these servers.
 */
export function eachCommand(checks: readonly StoreCheck[]): StoreCheck[] {
  return EACH_COMMAND.map((name) => {
    const check = checks.find((each) => each.name === name);
    if (!check) throw new Error(`The contract has no check "${name}"`);
    return check;
  });
}

/** A store that the check closes. */
export function opened(store: LockStore): StoreUnderTest {
  return { store, close: async () => store.close() };
}

/**
 * A test for each check of the contract; what the store lacks is skipped, with the reason. They run side by side, and each
 * test waits for its own.
 */
export function testStoreContract(checks: readonly StoreCheck[]): void {
  describe('meets the contract', () => {
    const outcomes = new Map<StoreCheck, Deferred<void>>();

    beforeAll(() => {
      const applying = checks.filter(({ skip }) => !skip);
      for (const check of applying) outcomes.set(check, deferred());
      const queue = applying.values();
      for (let n = 0; n < SIDE_BY_SIDE; n++) void runAll(queue, outcomes);
    });

    for (const check of checks) {
      if (check.skip) test.skip(`${check.name} (does not apply: ${check.skip})`, check.run);
      else test(check.name, async () => expect(outcomes.get(check)?.promise).resolves.toBeUndefined());
    }
  });
}

async function runAll(queue: Iterable<StoreCheck>, outcomes: Map<StoreCheck, Deferred<void>>): Promise<void> {
  for (const check of queue) {
    const outcome = outcomes.get(check);
    // Its test may ask later.
    outcome?.promise.catch(() => undefined);
    await check.run().then(outcome?.resolve, outcome?.reject);
  }
}
