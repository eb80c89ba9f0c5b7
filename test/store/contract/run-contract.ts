import { beforeAll, describe, expect, test } from '@jest/globals';
import type { LockStore } from 'nestjs-redis-lock';
import type { StoreCheck, StorePart, StoreUnderTest } from 'nestjs-redis-lock/testing';
import { deferred, type Deferred } from '../../support/wait-for.js';

/** How many checks run at a time. They wait most of the time, but each connects anew. */
const SIDE_BY_SIDE = 12;

/** What the store of Redlock lacks. */
export const REDLOCK_WITHOUT: readonly StorePart[] = ['answers', 'fences', 'joins', 'queue', 'shares'];

/** Together they send each command of a store, and receive each kind of answer and message. */
const EACH_COMMAND = [
  'has every capability not listed in "lacks"',
  'gives a free key to the first member and says to the second who holds it',
  'answers renewals of several keys one by one',
  'keeps keys apart',
  'opens an inbox when it is told to, and says so each time',
  'grants a released key to the first in the queue, and tells its client',
  'makes a successor that is the first in the queue the owner with the answer',
  'keeps an answer as it is, in place of the one before',
  'remembers the highest token that was seen for a name, and for no other',
  'answers a ping with the time that it took, and has no problems',
  'lets members in together until all permits are taken',
  'leaves a holder with one permit, and grants the others',
  'lets a member join a lock, which is free when its last owner has left',
  'hands nothing off that was joined already',
  'lists each lock that matches once, on pages that are no longer than asked for',
  'describes all who share a lock, and takes away what one of them has',
];

/**
 * The checks for another way to the same servers. That changes how commands and answers travel; what the scripts do with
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
      if (check.skip) test.skip(`${check.name} (did not run: ${check.skip})`, check.run);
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
