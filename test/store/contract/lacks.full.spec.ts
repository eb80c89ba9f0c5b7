import { describe, expect, test } from '@jest/globals';
import type { HandOffCommand, JoinCommand, LockStore, RenewReply } from 'nestjs-redis-lock/store';
import { storeContract, type StoreCheck, type StorePart } from 'nestjs-redis-lock/testing';
import { PassThroughLockStore } from '../../../libs/redis-lock/src/store/pass-through/pass-through.store.js';
import { ClaimsToBeFair, PARTIAL_STORES } from './partial-stores.js';
import { GrantsToEverybody } from './broken-grants.js';
import { Store } from './store.js';
import { withFakeTimers } from '../../support/time/no-time.js';
import { eachCommand, opened } from './run-contract.js';

type NewStore = new () => LockStore;

function checksOf(Type: NewStore, lacks?: readonly StorePart[], asked: string[] = []): StoreCheck[] {
  return storeContract(async () => opened(listening(new Type(), asked)), { lacks });
}

/** Wraps a store to record its calls. Consecutive calls of one method count once. */
function listening(store: LockStore, asked: string[]): LockStore {
  return new Proxy(store, {
    get: (_, name) => {
      const part: unknown = Reflect.get(store, name, store);
      if (typeof part !== 'function') return part;
      return (...args: unknown[]): unknown => {
        if (asked.at(-1) !== String(name)) asked.push(String(name));
        return part.apply(store, args);
      };
    },
  });
}

/** What a check asks of a store in which it passes. */
async function questionsOf(name: string, Type: NewStore, lacks: readonly StorePart[] = []): Promise<string[]> {
  const asked: string[] = [];
  const check = checksOf(Type, lacks, asked).find((each) => each.name === name);
  await withFakeTimers(async () => check?.run());
  return asked;
}

describe('A capability that a store lacks', () => {
  const complete = checksOf(Store, []);

  test.each(PARTIAL_STORES.map(([Type, lacks]) => ({ Type, lacks, store: Type.name })))(
    '$store lacks $lacks, and passes every applicable check in full',
    async ({ Type, lacks }) => {
      const [comparison, ...applying] = checksOf(Type, lacks).filter(({ skip }) => !skip);
      await expect(withFakeTimers(async () => comparison?.run())).resolves.toBeUndefined();
      for (const { name } of applying) {
        expect([name, await questionsOf(name, Type, lacks)]).toEqual([name, await questionsOf(name, Store)]);
      }
    },
  );

  test('is skipped with the reason, and counted', () => {
    expect(complete.filter(({ skip }) => skip)).toEqual([]);
    for (const [Type, lacks] of PARTIAL_STORES) {
      const checks = checksOf(Type, lacks);
      expect(checks.map(({ name }) => name)).toEqual(complete.map(({ name }) => name));
      expect(checks.some(({ skip }) => skip)).toBe(lacks.length > 0);
    }
    const skipped = checksOf(Store, ['shares']).filter(({ skip }) => skip);
    expect(new Set(skipped.map(({ skip }) => skip))).toEqual(new Set(['this store has no shares']));
  });

  test('fails its check if the skipped check is run anyway', async () => {
    const skipped = checksOf(Store, ['admin', 'answers', 'fences', 'joins', 'queue', 'shares']).filter(
      ({ skip }) => skip,
    );
    expect(skipped.length).toBeGreaterThan(50);
    for (const { run, skip = '' } of skipped) await expect(run()).rejects.toThrow(`${skip}: skip it`);
  });

  test.each(PARTIAL_STORES.slice(1).map(([Type, lacks]) => ({ Type, lacks, store: Type.name })))(
    'must be declared by $store',
    async ({ Type, lacks }) => {
      const [first] = checksOf(Type, []);
      const right = `['${lacks.join()}']`;
      await expect(withFakeTimers(async () => first?.run())).rejects.toThrow(
        `The store lacks ${right}, but was declared to lack []: write storeContract(open, { lacks: ${right} }).`,
      );
    },
  );

  test("must be declared with unsupported: ['fair'] if it is the queue", async () => {
    const [first] = checksOf(ClaimsToBeFair, ['queue']);
    await expect(withFakeTimers(async () => first?.run())).rejects.toThrow(
      "no fair order: give it `unsupported: ['fair']`",
    );
  });

  test('is probed by eachCommand, which sends every command of a store', async () => {
    const asked: string[] = [];
    await withFakeTimers(async () =>
      Promise.all(eachCommand(checksOf(Store, [], asked)).map(async ({ run }) => run())),
    );
    const commands = Object.getOwnPropertyNames(PassThroughLockStore.prototype);
    expect(commands.filter((name) => name !== 'constructor' && !asked.includes(name))).toEqual([]);
  });

  test('fails the contract if the store has it after all', async () => {
    const [first] = checksOf(Store, ['shares', 'joins']);
    await expect(withFakeTimers(async () => first?.run())).rejects.toThrow(
      "The store lacks [], but was declared to lack ['joins', 'shares']: write storeContract(open, { lacks: " +
        '[] }).',
    );
  });
});

describe('Without the option `lacks`', () => {
  async function failures(Type: NewStore, lacks?: readonly StorePart[]): Promise<string[]> {
    const checks = checksOf(Type, lacks);
    const outcomes = await withFakeTimers(async () => Promise.allSettled(checks.map(async ({ run }) => run())));
    return checks.filter((_, index) => outcomes[index]?.status === 'rejected').map(({ name }) => name);
  }

  class HandsOffOnce extends Store {
    private readonly joined = new Set<string>();

    override async join(command: JoinCommand): Promise<RenewReply> {
      this.joined.add(command.member);
      return super.join(command);
    }

    override async handOff(command: HandOffCommand): Promise<boolean> {
      return !this.joined.has(command.member) && super.handOff(command);
    }
  }

  test('the capabilities that a store has are still checked', async () => {
    expect(await failures(GrantsToEverybody)).toContain('frees the key if no waiter has an open inbox');
  });

  test('a store must hand off a lock that was joined', async () => {
    expect(await failures(HandsOffOnce)).toEqual(['hands off a lock again from its last remaining member']);
  });
});
