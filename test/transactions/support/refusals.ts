import { describe, expect, test } from '@jest/globals';
import { makeLost } from 'nestjs-redis-lock/testing';
import type { QueryRunner } from 'typeorm';
import type { NestFixture } from '../../nest/support/nest-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { addInvoice, pay, type DatabaseFixture } from './database.js';

type Step = (runner: QueryRunner) => Promise<unknown>;

const start: Step = async (runner) => runner.startTransaction();
const startWithSavepoint: Step = async (runner) => runner.startTransaction().then(async () => start(runner));
const begin: Step = async (runner) => runner.query('BEGIN');
const dispose: Step = async (runner) => runner[Symbol.asyncDispose]();
const thenRelease =
  (step: Step): Step =>
  async (runner) => {
    try {
      return await step(runner);
    } finally {
      await runner.release();
    }
  };
const commit = thenRelease(async (runner) => runner.commitTransaction());
const commitInSql = thenRelease(async (runner) => runner.query('COMMIT'));

/** The ways to ask for a commit and then release the runner, with no rollback in between. */
const WAYS: [string, Step, Step][] = [
  ['disposing the runner', start, dispose],
  ['disposing it in a savepoint', startWithSavepoint, dispose],
  ['commitTransaction()', start, commit],
  ['COMMIT after BEGIN', begin, commitInSql],
  ['COMMIT after startTransaction()', start, commitInSql],
  ['COMMIT in a savepoint', startWithSavepoint, commitInSql],
];

const REPEATABLE_READ = {
  mariadb: 'SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ',
  postgres: "SET default_transaction_isolation = 'repeatable read'",
};

/** With a pool of one, the next request gets the connection of the refused transaction. */
export function describeRefusedCommits(fixture: NestFixture, database: DatabaseFixture): void {
  const write = async (open: Step, readsFirst = false) => {
    const { source, locks } = await database.node({ source: { poolSize: 1 } });
    const runner = source.createQueryRunner();
    await runner.connect();
    if (readsFirst) await runner.query(REPEATABLE_READ[source.options.type === 'postgres' ? 'postgres' : 'mariadb']);
    await open(runner);
    if (readsFirst) {
      await pay(runner.manager, 'undone');
      await runner.query('SELECT * FROM payment');
    }
    const [call] = await Promise.allSettled([locks.run('invoice', async () => addInvoice(runner.manager))]);
    expect(call.status).toBe(readsFirst ? 'rejected' : 'fulfilled');
    const expectStored = async (numbers: number[]): Promise<void> => {
      await pay(source.manager, 'next');
      expect(await database.payments()).toEqual(['next']);
      await source.transaction(async () => undefined);
      expect(await database.numbers()).toEqual(numbers);
      await fixture.expectNothingLocked();
    };
    return { runner, locks, expectStored };
  };

  describe.each(WAYS)('a commit by %s', (_, open, finish) => {
    test('is stored while the lock is held', async () => {
      const { runner, expectStored } = await write(open);
      await finish(runner);
      await expectStored([1]);
    });

    test('is rolled back if the lock was lost', async () => {
      const { runner, locks, expectStored } = await write(open);
      await makeLost(locks, 'invoice');
      expect(await rejection(finish(runner))).toMatchObject({ code: 'LOCK_LOST' });
      await expectStored([]);
    });

    test('is rolled back after a write that followed a stale read', async () => {
      const { runner, expectStored } = await write(open, true);
      expect(await rejection(finish(runner))).toMatchObject({ reason: 'staleRead' });
      await expectStored([]);
    });
  });

  describe('a refused commit', () => {
    const refused = async (open: Step, ask: Step) => {
      const written = await write(open);
      await makeLost(written.locks, 'invoice');
      expect(await rejection(ask(written.runner))).toMatchObject({ code: 'LOCK_LOST' });
      return written;
    };

    test('results from checking the lock in Redis, even when a runner is disposed in a savepoint', async () => {
      const { runner, expectStored } = await write(startWithSavepoint);
      await fixture.redis.del(fixture.redisKey('invoice'));
      expect(await rejection(dispose(runner))).toMatchObject({ code: 'LOCK_LOST' });
      await expectStored([]);
    });

    test('lets the application roll back the runner and reuse it for another transaction', async () => {
      const { runner, expectStored } = await refused(start, async (each) => each.commitTransaction());
      await runner.rollbackTransaction();
      await runner.startTransaction();
      await runner.query('INSERT INTO invoice (number) VALUES (7)');
      await dispose(runner);
      await expectStored([7]);
    });

    test('is not committed by the next BEGIN on the runner', async () => {
      const { runner, expectStored } = await refused(begin, async (each) => each.query('COMMIT'));
      expect(await rejection(begin(runner))).toMatchObject({ code: 'LOCK_LOST' });
      await runner.release();
      await expectStored([]);
    });

    test('also fails a retry without a rollback, because the retry is only a savepoint in the same transaction', async () => {
      const { runner, expectStored } = await refused(start, async (each) => each.commitTransaction());
      expect(await rejection(runner.manager.transaction(addInvoice))).toMatchObject({ code: 'LOCK_LOST' });
      await runner.release();
      await expectStored([]);
    });

    test('is rolled back even if a subscriber throws during the rollback', async () => {
      const { runner, expectStored } = await refused(start, async (each) => each.commitTransaction());
      runner.dataSource.subscribers.push({ beforeTransactionRollback: async () => Promise.reject(new Error('no')) });
      await runner.release();
      await expectStored([]);
    });
  });
}
