import { expect, test } from '@jest/globals';
import type { EntityManager } from 'typeorm';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { describeWithPostgres, describeWithRedis } from '../support/redis.js';
import { addInvoice, DatabaseFixture, pay, upTo } from './support/database.js';
import { EACH_OPENER } from './support/openers.js';
import { describeRefusedCommits } from './support/refusals.js';

describeWithRedis('Locks and transactions', () => {
  describeWithPostgres('on PostgreSQL', () => {
    const fixture = NestFixture.use();
    const database = DatabaseFixture.use(fixture, 'postgres');
    type Node = Awaited<ReturnType<typeof database.node>>;

    describeRefusedCommits(fixture, database);

    /** Any first statement takes the snapshot. */
    const readThenAdd =
      ({ locks }: Node) =>
      async (manager: EntityManager) => {
        await manager.query('SELECT 1');
        await locks.run('invoice', async () => addInvoice(manager));
      };

    test.each(EACH_OPENER)(
      '%s holds its locks, and warns of a snapshot only under REPEATABLE READ',
      async (_, open) => {
        const node = await database.node({ holdsLocks: true });
        await Promise.all(upTo(12).map(async () => open(node.source, readThenAdd(node))));
        await open(node.source, readThenAdd(node), 'SERIALIZABLE');
        expect(await database.numbers()).toEqual(upTo(13));
        expect(database.warned()).toEqual([]);
        await open(node.source, readThenAdd(node), 'REPEATABLE READ');
        expect(database.warned()).toEqual(['STALE_SNAPSHOT']);
      },
    );

    test("uses the connection's default isolation level, even if the transaction is only watched", async () => {
      const extra = { options: '-c default_transaction_isolation=repeatable\\ read' };
      const node = await database.node({ source: { extra } });
      await node.source.transaction(readThenAdd(node));
      expect(database.warned()).toEqual(['STALE_SNAPSHOT', 'RELEASED_BEFORE_COMMIT']);
    });

    test.each(EACH_OPENER)('%s drops a result if COMMIT rolls back because a statement has failed', async (_, open) => {
      const { source, locks } = await database.node({ holdsLocks: true });
      await open(source, async (manager) => {
        await locks.idempotent('payment', async () => pay(manager, 'undone'));
        await expect(manager.query('SELECT 1 / 0')).rejects.toThrow('division by zero');
      });
      expect(await locks.idempotent('payment', async () => pay(source.manager, 'second'))).toBe('second');
      expect(await database.payments()).toEqual(['second']);
    });

    test('a retry after a failed COMMIT runs an idempotent call again', async () => {
      const { source, locks } = await database.node({ holdsLocks: true });
      const runner = source.createQueryRunner();
      await runner.query('CREATE TEMPORARY TABLE late (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)');
      const attempt = async (name: string, values: string) => {
        await runner.query('BEGIN');
        await locks.idempotent('payment', async () => pay(runner.manager, name));
        await runner.query(`INSERT INTO late VALUES ${values}`);
        await runner.query('COMMIT');
      };
      await expect(attempt('undone', '(1), (1)')).rejects.toThrow('duplicate key');
      await attempt('second', '(1)');
      await runner.release();
      expect(await database.payments()).toEqual(['second']);
    });

    test('a write that begins with WITH counts as a write', async () => {
      const { source, locks } = await database.node();
      await source.transaction(async (manager) =>
        locks.run('invoice', async () => {
          await manager.query('SELECT * FROM invoice');
          await manager.query('WITH changed AS (UPDATE invoice SET number = 1 RETURNING id) SELECT * FROM changed');
        }),
      );
      expect(database.warned()).toEqual(['RELEASED_BEFORE_COMMIT']);
    });

    test.each(EACH_OPENER)('%s under a lock ends with its connection, without a warning', async (_, open) => {
      const { source, locks } = await database.node({ holdsLocks: true });
      const failing = locks.run('invoice', async () =>
        open(source, async (manager) => {
          await addInvoice(manager);
          await manager.query('SELECT pg_terminate_backend(pg_backend_pid())');
        }),
      );
      await expect(failing).rejects.toThrow(/terminat|released|connection/i);
      expect(database.warned()).toEqual([]);
      await fixture.expectNothingLocked();
    });
  });
});
