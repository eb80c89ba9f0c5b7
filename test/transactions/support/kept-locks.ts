import { errorMonitor, type EventEmitter } from 'node:events';
import { describe, expect, test } from '@jest/globals';
import type { EntityManager, QueryRunner } from 'typeorm';
import type { NestFixture } from '../../nest/support/nest-fixture.js';
import { nextNumber, pay, upTo, type DatabaseFixture } from './database.js';
import { Invoices } from './invoices.js';
import { EACH_OPENER, isGuessed, rolledBack } from './openers.js';

/** What holds on every database, with default options. */
export function describeKeptLocks(fixture: NestFixture, database: DatabaseFixture): void {
  const node = async () => database.node({ providers: [Invoices], source: { multipleStatements: true } });

  describe.each(EACH_OPENER)('a lock inside %s', (name, open) => {
    test('lasts until the commit, and later calls re-enter it', async () => {
      const nodes = [await node(), await node()];
      await Promise.all(
        upTo(8).map(async (call) => {
          const { app, source } = nodes[call % 2]!;
          return open(source, async (manager) => {
            await app.get(Invoices).add(manager);
            expect(await fixture.isLocked('invoice')).toBe(true);
            await app.get(Invoices).add(manager);
          });
        }),
      );
      expect(await database.numbers()).toEqual(upTo(16));
      expect(database.warned()).toEqual(isGuessed(name) ? nodes.map(() => 'TRANSACTION_GUESSED') : []);
      await fixture.expectNothingLocked();
    });

    test('under which it has only read lasts until the rollback', async () => {
      const { source, locks } = await node();
      const read = async (manager: EntityManager) => {
        await locks.run('invoice', async () => nextNumber(manager));
        expect(await fixture.lockedKeys()).toEqual(['invoice']);
      };
      await rolledBack(async (work) => open(source, work), read);
      expect(await fixture.lockedKeys()).toEqual([]);
    });
  });

  test.each([
    ['startTransaction()', async (runner: QueryRunner) => runner.startTransaction()],
    ['SQL', async (runner: QueryRunner) => runner.manager.query<void>('BEGIN')],
  ])('a forgotten runner that began with %s keeps its lock until its connection is closed', async (_, begin) => {
    const { app, source } = await node();
    const isPostgres = source.options.type === 'postgres';
    const id = await (async () => {
      const runner = source.createQueryRunner();
      await runner.connect();
      await begin(runner);
      await app.get(Invoices).add(runner.manager);
      const sql = `SELECT ${isPostgres ? 'pg_backend_pid' : 'connection_id'}() AS id`;
      return (await runner.manager.query<[{ id: number }]>(sql))[0].id;
    })();
    expect(await fixture.lockedKeys()).toEqual(['invoice']);
    await database.admin.query(isPostgres ? `SELECT pg_terminate_backend(${id})` : `KILL ${id}`);
    await fixture.expectNothingLocked();
    await app.get(Invoices).add(source.manager);
    expect(await database.numbers()).toEqual([1]);
  });

  test("a connection that ends right behind the reply to COMMIT doesn't drop an idempotent result", async () => {
    const { source, locks } = await node();
    // Like the driver, this reports the end before the hooks of the query run.
    const runner = source.createQueryRunner();
    const connection = (await runner.connect()) as EventEmitter;
    source.subscribers.unshift({
      afterQuery: ({ query }) => void (query === 'COMMIT' && connection.emit(errorMonitor)),
    });
    await runner.startTransaction();
    await locks.idempotent('payment', async () => pay(runner.manager, 'first'));
    await runner.commitTransaction();
    await runner.release();
    expect(await locks.idempotent('payment', () => 'again')).toBe('first');
  });

  test('BEGIN and COMMIT in one text leave no transaction that keeps a lock or drops a result', async () => {
    const { source, locks } = await node();
    const runner = source.createQueryRunner();
    await runner.connect();
    await runner.query('BEGIN; DELETE FROM invoice; COMMIT');
    await locks.idempotent('payment', async () => pay(runner.manager, 'first'));
    const isLocked = await locks.isLocked('payment');
    await runner.release();
    expect([isLocked, await locks.idempotent('payment', () => 'again')]).toEqual([false, 'first']);
  });
}
