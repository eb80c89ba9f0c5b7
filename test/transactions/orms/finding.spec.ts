import { expect, jest, test } from '@jest/globals';
import type { Provider } from '@nestjs/common';
import { LockArgumentError, LockLostError, LockService, watchTransactions } from 'nestjs-redis-lock';
import { makeLost } from 'nestjs-redis-lock/testing';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { Service } from './orm-fixture.js';

type Client = { transaction<T>(work: (tx: object) => T): T };

/** A class stays watched, so each test needs its own. This one has Drizzle's shape, and a synchronous driver. */
function newClient(): Client {
  class Database {
    with(): void {}
    selectDistinct(): void {}
    transaction<T>(work: (tx: object) => T): T {
      return work({});
    }
  }
  return new Database();
}

describeWithRedis("An ORM's client", () => {
  const fixture = NestFixture.use();

  async function keepsLock(client: Client, useValue: unknown, lock = {}): Promise<boolean> {
    const providers: Provider[] = [{ provide: 'DATABASE', useValue }];
    const locks = (await fixture.module({ providers, lock })).get(LockService);
    return client.transaction(async () => locks.run('invoice', () => 1).then(async () => locks.isLocked('invoice')));
  }

  test.each<[string, (client: Client) => unknown, boolean]>([
    ['is found as a provider', (client) => client, true],
    ["is found in a provider's field", (client) => ({ client }), true],
    ['is found through another client of its class', (client) => Object.create(Object.getPrototypeOf(client)), true],
    [
      'is found once onModuleInit has set it',
      (client) => ({
        onModuleInit() {
          Object.assign(this, { client });
        },
      }),
      true,
    ],
    ['is not found behind a getter', (client) => Object.defineProperty({}, 'client', { get: () => client }), false],
  ])('%s', async (_, provide, isFound) => {
    const client = newClient();
    expect(await keepsLock(client, provide(client))).toBe(isFound);
  });

  test('is left alone with watchTransactions: false, and so is another object with such a method', async () => {
    const [client, other] = [newClient(), { transaction: <T>(work: (tx: object) => T) => work({}) }];
    const methods = () => [client, other].map((each) => Reflect.get(each, 'transaction'));
    const before = methods();
    expect([await keepsLock(client, client, { watchTransactions: false }), await keepsLock(other, other)]).toEqual([
      false,
      false,
    ]);
    expect(methods()).toEqual(before);
  });

  test.each<[string, (client: Client) => object]>([
    ['itself', (client) => client],
    ['its class', (client) => client.constructor],
    ['an object that has it in a field', (client) => ({ client })],
  ])('is watched once watchTransactions gets %s', async (_, pick) => {
    const client = newClient();
    const given = pick(client);
    expect([watchTransactions(given) === given, await keepsLock(client, 0)]).toEqual([true, true]);
  });

  test.each([{}, undefined, 'prisma', () => 1])('%p is none, which watchTransactions says', (value) => {
    expect(() => watchTransactions(value as object)).toThrow(LockArgumentError);
  });

  test("has its tx found in an argument's field, but no getter runs, and a dictionary isn't searched", async () => {
    const client = newClient();
    const app = await fixture.module({ providers: [Service, { provide: 'DATABASE', useValue: client }] });
    const getter = jest.fn();
    const isFound = async (fieldCount: number) =>
      client.transaction(async (tx) => {
        const fields = Object.fromEntries(Array.from({ length: fieldCount - 2 }, (_, index) => [`sku${index}`, index]));
        await app.get(Service).reading(() => 1, Object.defineProperty({ ...fields, tx }, 'lazy', { get: getter }));
        return fixture.isLocked('invoice');
      });
    expect([await isFound(256), await isFound(257), getter.mock.calls]).toEqual([true, false, []]);
  });

  test("stays a test's mock", async () => {
    const mock = { with: jest.fn(), selectDistinct: jest.fn(), transaction: jest.fn() };
    const { transaction } = mock;
    await fixture.module({ providers: [{ provide: 'DATABASE', useValue: mock }] });
    expect(mock.transaction).toBe(transaction);
  });

  test('whose promises are those of another library still returns such a promise', async () => {
    class Chain {
      constructor(private readonly promise: Promise<unknown>) {}
      // oxlint-disable-next-line unicorn/no-thenable -- it stands for Bluebird
      then(...handlers: []): Chain {
        return new Chain(this.promise.then(...handlers));
      }
    }
    const client = { with() {}, selectDistinct() {}, transaction: (work: () => Promise<unknown>) => new Chain(work()) };
    await fixture.module({ providers: [{ provide: 'DATABASE', useValue: client }] });
    const result = client.transaction(async () => 1);
    expect([result instanceof Chain, await (result as unknown)]).toEqual([true, 1]);
    await expect(client.transaction(async () => Promise.reject(new RangeError()))).rejects.toThrow(RangeError);
  });

  test('that is not found is noticed by a tx that is a plain object, as in Prisma 8.1', async () => {
    const service = (await fixture.module({ providers: [Service] })).get(Service);
    const fake = { orm: {}, transaction() {}, execute() {}, query() {}, invalidated: false };
    let hasEnded = false;
    const tx = Object.defineProperty({ ...fake }, 'invalidated', { get: () => hasEnded });
    expect(await service.locked(() => 1, fake)).toBe(1);
    await expect(service.locked(() => 1, tx)).rejects.toMatchObject({ reason: 'notWatched' });
    hasEnded = true;
    expect([await service.locked(() => 1, tx), await service.locked(() => 2, { invalidated: false })]).toEqual([1, 2]);
  });

  test('of Mongoose 6 may end a session with a callback, and then returns no promise', async () => {
    class Session {
      withTransaction(): void {}
      advanceClusterTime(): void {}
      startTransaction(): void {}
      async commitTransaction(): Promise<void> {}
      async abortTransaction(): Promise<void> {}
      endSession(callback: () => void): void {
        setImmediate(callback);
      }
    }
    const session = watchTransactions(new Session());
    session.startTransaction();
    await session.commitTransaction();
    await expect(new Promise<void>((resolve) => session.endSession(resolve))).resolves.toBeUndefined();
  });

  test('with a synchronous driver returns at once, and commits nothing under a lost lock', async () => {
    const client = newClient();
    const locks = (await fixture.module({ providers: [{ provide: 'DATABASE', useValue: client }] })).get(LockService);
    const results: number[] = [];
    const losing = locks.run('invoice', async () => {
      results.push(client.transaction(() => 1));
      await makeLost(locks, 'invoice');
      results.push(client.transaction(() => 2));
    });
    await expect(losing).rejects.toThrow(LockLostError);
    expect(results).toEqual([1]);
  });
});
