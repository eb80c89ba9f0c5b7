import { expect, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { Mutex } from 'redis-semaphore';
import type { EntityManager } from 'typeorm';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { describeWithMariadb } from '../../support/servers/redis.js';
import { addInvoice, DatabaseFixture } from '../../transactions/support/database.js';
import { Race } from './race.js';
import { importRecipe } from './recipe.js';

type Call = () => Promise<unknown>;
type Stage = 'both' | 'new';

/** Makes a decorator that wraps a method. */
function around(wrap: (call: Call) => Promise<unknown>): () => MethodDecorator {
  return () => (_target, _name, descriptor: PropertyDescriptor) => {
    const method = descriptor.value as (...args: unknown[]) => Promise<unknown>;
    descriptor.value = async function (this: unknown, ...args: unknown[]) {
      return wrap(async () => method.apply(this, args));
    };
  };
}

describeWithMariadb("The migration guide's method with a transaction", () => {
  const fixture = NestFixture.use();
  const database = DatabaseFixture.use(fixture);
  const race = new Race(fixture);

  const OldLock = around(async (call) => {
    const redis = fixture.redis.duplicate({ keyPrefix: `${fixture.prefix}:old:` });
    fixture.closeLater(() => redis.disconnect());
    const mutex = new Mutex(redis, 'wallet');
    await mutex.acquire();
    try {
      return await call();
    } finally {
      await mutex.release();
    }
  });

  /** A node whose commit is slow. Each credit reads the last number, and writes the next. */
  async function nodeAt(stage: Stage): Promise<Call> {
    // Each node has only one call at a time, so a variable can stand for the async context.
    let current: EntityManager;
    const Transactional = around(async (call) =>
      database.admin.transaction(async (manager) => {
        current = manager;
        await call();
        await race.slowWork();
      }),
    );
    const { Wallets } = await importRecipe<{ Wallets: Type<{ credit(id: number, amount: number): Promise<void> }> }>(
      'docs/migrating.md',
      'class Wallets',
      {
        given: { OldLock, Transactional, addToBalance: async () => addInvoice(current) },
        ...(stage === 'new' && { replace: [/@OldLock.*/, ''] }),
      },
    );
    const { app } = await database.node({ providers: [Wallets] });
    return async () => app.get(Wallets).credit(1, 10);
  }

  test.each<[Stage, Stage]>([
    ['both', 'new'],
    ['new', 'both'],
    ['new', 'new'],
  ])('loses no update if a node at stage "%s" commits while one at stage "%s" is called', async (first, second) => {
    await race.overlap(await nodeAt(first), await nodeAt(second));
    expect(await database.numbers()).toEqual([1, 2]);
  });
});
