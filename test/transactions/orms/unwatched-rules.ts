import { expect, test } from '@jest/globals';
import { holdLocks, watchTransactions } from 'nestjs-redis-lock';
import { Service, type OrmFixture } from './orm-fixture.js';

/** A class stays watched, so this must be the first test of its ORM in a spec. */
export function describeUnwatched(orms: OrmFixture): void {
  const { nest, tables, name } = orms;

  test("a method that is handed a tx which isn't followed is refused, until watchTransactions has its client", async () => {
    const service = (await nest.module({ providers: [Service] })).get(Service);
    const orm = await orms.open();
    const pay = async (tx: unknown, attempt: string, handed = tx) =>
      service.locked(async () => orm.pay(tx, attempt), handed);
    const refusal = {
      code: 'LOCK_TRANSACTION',
      reason: 'notWatched',
      message: expect.stringContaining('watchTransactions(client)'),
    };
    await expect(orm.transaction(async (tx: unknown) => pay(tx, 'refused'))).rejects.toMatchObject(refusal);
    await expect(orm.transaction(async (tx: unknown) => service.once(() => 1, tx))).rejects.toMatchObject(refusal);
    const ended = await orm.transaction(async (tx: unknown) => ({ tx }));
    await service.locked(() => 1, ended);
    // The others can't tell whether the `tx` in a field has ended.
    if (!['Prisma 6', 'Drizzle', 'Kysely'].includes(name))
      await expect(orm.transaction(async (tx: unknown) => pay(tx, 'refused', { tx }))).rejects.toMatchObject(refusal);
    await service.locked(() => 1, orm.client);
    await orm.transaction(async (tx: unknown) => service.charge(() => 1, tx));
    await holdLocks(async () => orm.transaction(async (tx: unknown) => pay(tx, 'held')));

    expect(watchTransactions(orm.client)).toBe(orm.client);
    const kept = await orm.transaction(async (tx: unknown) =>
      pay(tx, 'watched').then(async () => nest.isLocked('invoice')),
    );
    expect([kept, await tables.payments()]).toEqual([true, ['held', 'watched']]);
  });
}
