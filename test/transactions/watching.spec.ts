import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { Injectable, type Provider } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { holdLocks, Locked, LockService } from 'nestjs-redis-lock';
import { DataSource, EntityManager } from 'typeorm';
import { startMariadb, type MariadbServer } from '../../scripts/lib/servers.mjs';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { rejection } from '../support/outcomes.js';
import { describeWithMariadb, describeWithMariadbServer, describeWithRedis } from '../support/redis.js';
import { deferred } from '../support/wait-for.js';
import { addInvoice, DatabaseFixture, Invoice, nextNumber, pay } from './support/database.js';
import { EACH_OPENER, OPENERS } from './support/openers.js';

@Injectable()
class Invoices {
  @Locked('invoice')
  async add(manager: EntityManager): Promise<void> {
    await addInvoice(manager);
  }

  @Locked('invoice')
  async send(manager: EntityManager, ...statements: string[]): Promise<void> {
    for (const sql of statements) await manager.query(sql);
  }

  @Locked('invoice')
  async beforeInsert({ manager, entity }: { manager: EntityManager; entity: { number: number } }): Promise<void> {
    entity.number = await nextNumber(manager);
  }
}

const EARLIER_READ = 'SELECT * FROM payment';
const READ = 'SELECT * FROM invoice';
const WRITE = 'UPDATE invoice SET number = 1';

describeWithRedis('A data source without any set-up', () => {
  describeWithMariadb('on MariaDB', () => {
    const fixture = NestFixture.use();
    const database = DatabaseFixture.use(fixture);
    const node: typeof database.node = async (parts) => database.node({ providers: [Invoices], ...parts });

    describe('a lock that ends before the commit', () => {
      test.each(EACH_OPENER)('in %s: warns once, with the method and the remedy', async (_, open) => {
        const { app, source } = await node();
        for (let call = 0; call < 2; call++) {
          await open(source, async (manager) => {
            await app.get(Invoices).add(manager);
            expect(await fixture.isLocked('invoice')).toBe(false);
          });
        }
        expect(fixture.logs.of('warn')).toEqual([
          expect.stringMatching(
            /^\[RELEASED_BEFORE_COMMIT] Invoices\.add: .*above @Transactional.*@LockedHandler.*holdLocksUntilCommit/,
          ),
        ]);
        expect(await database.numbers()).toEqual([1, 2]);
      });

      test('in save(): warns', async () => {
        const { app, source } = await node();
        source.subscribers.push(app.get(Invoices));
        await source.getRepository(Invoice).save({});
        expect(fixture.logs.of('warn')).toEqual([expect.stringContaining('COMMIT] Invoices.beforeInsert: ')]);
      });

      test('in save(), after a read through the pool, as in an entity listener: warns', async () => {
        const { app, source } = await node();
        const beforeInsert = async ({ entity }: { entity: { number: number } }) =>
          app.get(Invoices).beforeInsert({ manager: source.manager, entity });
        source.subscribers.push({ beforeInsert });
        await source.getRepository(Invoice).save({});
        expect(fixture.logs.of('warn')).toEqual([
          expect.stringMatching(/Invoices.beforeInsert: .*then wrote that table/),
        ]);
      });

      test('as a handle acquired before transaction(): warns', async () => {
        const { source, locks } = await node();
        const lock = await locks.acquire('invoice');
        await source.transaction(async (manager) => [await addInvoice(manager), await lock.release()]);
        expect(database.warned()).toEqual(['RELEASED_BEFORE_COMMIT']);
      });

      test.each(EACH_OPENER.slice(0, 3))('as a handle in %s: warns', async (_, open) => {
        const { source, locks } = await node();
        await open(source, async (manager) => {
          await using lock = await locks.acquire('invoice');
          await addInvoice(manager);
          lock.assertHeld();
        });
        expect(database.warned()).toEqual(['RELEASED_BEFORE_COMMIT']);
      });

      test('around a transaction that is not awaited: warns', async () => {
        const { source, locks } = await node();
        const [written, released] = [deferred(), deferred()];
        let transaction: Promise<unknown> | undefined;
        await locks.run('invoice', async () => {
          transaction = source.transaction(async (manager) => {
            await addInvoice(manager);
            written.resolve();
            await released.promise;
          });
          await written.promise;
        });
        released.resolve();
        await transaction;
        expect(fixture.logs.of('warn')).toEqual([expect.stringMatching(/RELEASED_BEFORE_COMMIT.*Await the commit/)]);
      });

      test('passed to a parallel transaction inside the same lock: warns', async () => {
        const { app, source, locks } = await node();
        const [first, second] = [deferred(), deferred()];
        await locks.run('invoice', async () =>
          Promise.all([
            source.transaction(async (manager) => {
              await app.get(Invoices).add(manager).then(first.resolve);
              await second.promise;
            }),
            first.promise.then(async () => app.get(Invoices).add(source.manager)).then(second.resolve),
          ]),
        );
        expect(await database.numbers()).toEqual([1, 1]);
        expect(database.warned()).toEqual(['RELEASED_BEFORE_COMMIT']);
      });

      test.each(EACH_OPENER)("in %s with warnings: 'throw': every call fails, and nothing commits", async (_, open) => {
        const { app, source } = await node({ lock: { warnings: 'throw' } });
        const add = async (manager: EntityManager) => rejection(app.get(Invoices).add(manager));
        const error = { code: 'LOCK_ARGUMENT', warning: 'RELEASED_BEFORE_COMMIT' };
        for (let call = 0; call < 2; call++) {
          const swallowing = open(source, async (manager) => expect(await add(manager)).toMatchObject(error));
          expect(await rejection(swallowing)).toMatchObject(error);
        }
        expect(await database.numbers()).toEqual([]);
        await fixture.expectNothingLocked();
      });
    });

    describe('correct code gets no warning', () => {
      test.each(EACH_OPENER)('the lock around %s, and again inside it after a read', async (_, open) => {
        const { app, source, locks } = await node();
        const work = async (manager: EntityManager) => {
          await manager.query(EARLIER_READ);
          await app.get(Invoices).add(manager);
          await app.get(Invoices).add(manager);
        };
        await locks.run('invoice', async () => [await open(source, work), await open(source, work)]);
        expect(await database.numbers()).toEqual([1, 2, 3, 4]);
        expect(database.warned()).toEqual([]);
      });

      test.each(EACH_OPENER)('holdLocks around %s', async (_, open) => {
        const { app, source } = await node();
        await holdLocks(async () => open(source, async (manager) => app.get(Invoices).add(manager)));
        expect(database.warned()).toEqual([]);
      });

      test('a lock that guards no statement of the transaction around it, and a semaphore', async () => {
        const { app, source, locks } = await node();
        await source.transaction(async (manager) => {
          await manager.query(EARLIER_READ);
          await app.get(Invoices).add(source.manager);
          await locks.run('cache', async () => source.query(EARLIER_READ));
          await locks.detached(async () => locks.idempotent('mail', () => 'sent'));
          await locks.idempotent('charge', async () => source.transaction(async (own) => pay(own, 'charge')));
          await locks.run('uploads', async () => addInvoice(manager), { permits: 2 });
        });
        expect(database.warned()).toEqual([]);
      });

      test.each([
        ['an atomic update', [WRITE]],
        ['a read', [READ]],
        ['a read after the write', [WRITE, READ]],
        ['a locking read', [`${READ} FOR UPDATE`, WRITE]],
        ['a read of another table', [EARLIER_READ, WRITE]],
      ])('%s inside a transaction, whose snapshot is older than the lock', async (_, statements) => {
        const { app, source } = await node();
        await source.transaction(async (manager) => {
          await manager.query(EARLIER_READ);
          await app.get(Invoices).send(manager, ...statements);
        });
        expect(database.warned()).toEqual([]);
      });

      test.each([
        ['READ COMMITTED', [`${READ} FOR UPDATE`, READ, WRITE]],
        ['SERIALIZABLE', [READ, WRITE]],
      ] as const)('rows that the database itself locks under %s', async (level, statements) => {
        const { app, source } = await node();
        await source.transaction(level, async (manager) => app.get(Invoices).send(manager, ...statements));
        expect(database.warned()).toEqual([]);
      });

      test('a locked call that runs in parallel with the statements of its transaction', async () => {
        const { source, locks } = await node();
        const [entered, written] = [deferred(), deferred()];
        await source.transaction(async (manager) => {
          const call = locks.run('cache', async () => {
            entered.resolve();
            await written.promise;
          });
          await entered.promise;
          await addInvoice(manager);
          written.resolve();
          await call;
        });
        expect(database.warned()).toEqual([]);
      });

      test('log rows, which TypeORM reads again after it has inserted them', async () => {
        const { app, source } = await node();
        const insert = (id: number) => [`INSERT INTO invoice VALUES (${id}, 1)`, `${READ} WHERE id = ${id}`];
        await source.transaction(async (manager) => app.get(Invoices).send(manager, ...insert(1), ...insert(2)));
        expect(database.warned()).toEqual([]);
      });

      test('a handle acquired before transaction(), around an atomic update', async () => {
        const { source, locks } = await node();
        const lock = await locks.acquire('invoice');
        await source.transaction(async (manager) => [await manager.query(WRITE), await lock.release()]);
        expect(database.warned()).toEqual([]);
      });

      test('a transaction that starts before the lock and commits under it', async () => {
        const { source, locks } = await node();
        const runner = source.createQueryRunner();
        await runner.startTransaction();
        await locks.run('invoice', async () => {
          await addInvoice(runner.manager);
          await runner.commitTransaction();
        });
        await runner.release();
        expect(database.warned()).toEqual([]);
      });

      test('a transaction under the lock whose connection breaks', async () => {
        const { source, locks } = await node();
        const failing = locks.run('invoice', async () =>
          OPENERS['a query runner'](source, async (manager) => {
            await addInvoice(manager);
            await manager.query('KILL connection_id()');
          }),
        );
        await expect(failing).rejects.toThrow(/closed|lost|ended|killed/i);
        expect(database.warned()).toEqual([]);
      });
    });

    describe('a snapshot that is older than the lock', () => {
      const readThenLock = async (before: string, under = READ, source = {}) => {
        const parts = await node({ holdsLocks: true, source });
        await parts.source.transaction(async (manager) => {
          await manager.query(before);
          await parts.app.get(Invoices).send(manager, under, WRITE);
        });
        return database.warned();
      };

      test.each(EACH_OPENER)('in %s: warns only under REPEATABLE READ', async (_, open) => {
        const { app, source } = await node({ holdsLocks: true });
        const work = async (manager: EntityManager) => {
          await manager.query(EARLIER_READ);
          await app.get(Invoices).add(manager);
        };
        for (const level of ['READ COMMITTED', 'SERIALIZABLE'] as const) await open(source, work, level);
        expect(database.warned()).toEqual([]);
        for (const level of [undefined, 'REPEATABLE READ'] as const) await open(source, work, level);
        expect(fixture.logs.of('warn')).toEqual([
          expect.stringMatching(/^\[STALE_SNAPSHOT] Invoices\.add: .*READ COMMITTED/),
        ]);
      });

      test.each([
        ['SELECT 1', undefined],
        ["INSERT INTO payment (name) VALUES ('first')", undefined],
        [`${EARLIER_READ} FOR UPDATE`, undefined],
        [EARLIER_READ, 'SELECT * FROM invoice FOR UPDATE'],
        [EARLIER_READ, 'SELECT * FROM invoice LOCK IN SHARE MODE'],
        [EARLIER_READ, 'UPDATE invoice SET number = number + 1'],
      ])('causes no warning with %s before the lock and %s under it', async (before, under) => {
        expect(await readThenLock(before, under)).toEqual([]);
      });

      test.each([
        ['SELECT * FROM invoice WHERE id = 7', []],
        ['SELECT * FROM invoice WHERE number = 1', ['STALE_SNAPSHOT']],
        ['SELECT * FROM payment WHERE id = 7', ['STALE_SNAPSHOT']],
      ])('right after a write under the lock, %s warns of %j', async (sql, expected) => {
        const { source, locks } = await node({ holdsLocks: true });
        await source.transaction(async (manager) => {
          await manager.query(EARLIER_READ);
          await locks.run('invoice', async () => {
            await manager.query('INSERT INTO invoice VALUES (7, 1)');
            await manager.query(sql);
            for (const table of ['invoice', 'payment']) await manager.query(`DELETE FROM ${table}`);
          });
        });
        expect(database.warned()).toEqual(expected);
      });

      describeWithMariadbServer('on a server with another default isolation level', () => {
        let server: MariadbServer;
        beforeAll(async () => void (server = await startMariadb({ args: ['--transaction-isolation=READ-COMMITTED'] })));
        afterAll(() => server?.stop());

        test('uses that level', async () => {
          expect(await readThenLock(EARLIER_READ, READ, { url: server.url, synchronize: true })).toEqual([]);
        });
      });

      test("uses the session's isolation level, and queries it without TypeORM's hooks", async () => {
        const { app, source } = await node({ holdsLocks: true, source: { poolSize: 1 } });
        const queries: string[] = [];
        source.subscribers.push({ beforeQuery: ({ query }) => void queries.push(query) });
        const readAt = async (level: string) => {
          await source.query(`SET SESSION TRANSACTION ISOLATION LEVEL ${level}`);
          await source.transaction(async (manager) => {
            await manager.query(EARLIER_READ);
            await app.get(Invoices).send(manager, READ, WRITE);
          });
          return database.warned();
        };
        expect(await readAt('READ COMMITTED')).toEqual([]);
        expect(await readAt('REPEATABLE READ')).toEqual(['STALE_SNAPSHOT']);
        expect(queries.map((query) => query.split(' ')[0]).slice(6)).toEqual([
          'SET',
          'START',
          'SELECT',
          'SELECT',
          'UPDATE',
          'COMMIT',
        ]);
      });

      test('keeps the order of parallel statements while it queries the isolation level', async () => {
        const { source, locks } = await node({ holdsLocks: true });
        const [seen] = await source.transaction(async (manager) => {
          await manager.query(EARLIER_READ);
          return locks.run('payment', async () => Promise.all([manager.query(EARLIER_READ), pay(manager, 'later')]));
        });
        expect(seen).toEqual([]);
      });

      test("with warnings: 'throw', nothing commits", async () => {
        const { app, source } = await node({ holdsLocks: true, lock: { warnings: 'throw' } });
        const failing = source.transaction(async (manager) => {
          await manager.query(EARLIER_READ);
          await app.get(Invoices).add(manager);
        });
        expect(await rejection(failing)).toMatchObject({ warning: 'STALE_SNAPSHOT' });
        expect(await database.numbers()).toEqual([]);
      });
    });

    test('a read under the lock, then a write in the same transaction after the release: warns', async () => {
      const { app, source } = await node();
      await source.transaction(async (manager) => {
        await manager.query(EARLIER_READ);
        await app.get(Invoices).send(manager, READ);
        expect(database.warned()).toEqual([]);
        await manager.query(WRITE);
      });
      expect(database.warned()).toEqual(['STALE_SNAPSHOT', 'RELEASED_BEFORE_COMMIT']);
    });

    test.each([
      ['slave', [expect.stringMatching(/^\[STALE_SNAPSHOT].*from a replica.*then written\. If the write depends/)]],
      ['master', []],
    ] as const)('a read from the %s that is then saved logs %j, and never throws', async (defaultMode, warnings) => {
      const server = { url: database.url };
      const replication = { master: server, slaves: [server], defaultMode };
      const { source, locks } = await node({ source: { replication }, lock: { warnings: 'throw' } });
      const invoices = source.getRepository(Invoice);
      await addInvoice(database.admin.manager);
      await locks.run('report', async () => invoices.find());
      await locks.run('invoice', async () => invoices.save({ ...(await invoices.findOneByOrFail({})), number: 2 }));
      expect([fixture.logs.of('warn'), await database.numbers()]).toEqual([warnings, [2]]);
    });

    test.each([
      ['run', 'RELEASED_BEFORE_COMMIT'],
      ['idempotent', 'RECORDED_BEFORE_COMMIT'],
    ] as const)("warnings: 'throw' only logs if the work of %s has committed", async (method, code) => {
      const { source, locks } = await node({ lock: { warnings: 'throw' } });
      const [written, returned] = [deferred(), deferred()];
      let background: Promise<unknown> | undefined;
      const result = await locks[method]('invoice', async () => {
        background = source.transaction(async (manager) => {
          await addInvoice(manager).then(written.resolve);
          await returned.promise;
        });
        await written.promise;
        return pay(source.manager, 'paid');
      });
      returned.resolve();
      await background;
      expect([result, await database.numbers(), database.warned()]).toEqual(['paid', [1], [code]]);
    });

    test("warnings: 'throw' only logs if the commit has begun, so the result is stored", async () => {
      const { source, locks } = await node({ lock: { warnings: 'throw' } });
      const runner = source.createQueryRunner();
      await runner.startTransaction();
      let commit: Promise<void> | undefined;
      const result = await locks.idempotent('payment', async () => {
        await pay(runner.manager, 'paid');
        commit = runner.commitTransaction();
        return 'paid';
      });
      await commit;
      await runner.release();
      expect([result, await locks.idempotent('payment', () => 'again')]).toEqual(['paid', 'paid']);
      expect([await database.payments(), database.warned()]).toEqual([['paid'], ['RECORDED_BEFORE_COMMIT']]);
    });

    describe('the watcher', () => {
      test("reads the SQL in the driver's options", async () => {
        const { source, locks } = await node();
        const query = async (manager: EntityManager, sql: string) => manager.query({ sql, timeout: 50_000 } as never);
        expect(await query(source.manager, "SELECT 'a' AS letter")).toEqual([{ letter: 'a' }]);
        await source.transaction(async (manager) =>
          locks.run('invoice', async () => [await query(manager, READ), await query(manager, WRITE)]),
        );
        expect(database.warned()).toEqual(['RELEASED_BEFORE_COMMIT']);
      });

      test('logs an internal error once, and lets the query run', async () => {
        const { app, source } = await node();
        const broken = [{ tableName: undefined }];
        Object.assign(source, { entityMetadatas: broken });
        await app.get(Invoices).send(source.manager, 'INSERT INTO invoice VALUES (1, 7)', READ);
        await source.transaction(async (manager) => app.get(Invoices).send(manager, WRITE, READ, WRITE, READ));
        expect([await database.numbers(), database.warned()]).toEqual([[1], ['WATCHER_FAILED']]);
      });

      test.each([false, true])('is off with watchTransactions: false. holdLocksUntilCommit: %s', async (holdsLocks) => {
        const { app, source } = await node({ holdsLocks, lock: { watchTransactions: false } });
        await source.transaction(async (manager) => {
          await manager.query(EARLIER_READ);
          await app.get(Invoices).add(manager);
          expect(await fixture.isLocked('invoice')).toBe(holdsLocks);
        });
        expect([source.subscribers.length, Object.hasOwn(source.manager, 'transaction'), database.warned()]).toEqual([
          Number(holdsLocks),
          holdsLocks,
          [],
        ]);
      });
    });

    describe('is found', () => {
      const misuse = async (source: DataSource, locks: LockService) => {
        await source.transaction(async (manager) => locks.run('invoice', async () => addInvoice(manager)));
        return database.warned();
      };

      test.each<[string, (source: DataSource) => unknown]>([
        ['an entity manager', (source) => source.manager],
        ['a repository', (source) => source.getRepository(Invoice)],
        ['a service', (source) => ({ source })],
      ])('through %s', async (_, provide) => {
        const source = await database.source();
        const app = await fixture.module({ providers: [{ provide: 'DATABASE', useValue: provide(source) }] });
        expect(await misuse(source, app.get(LockService))).toEqual(['RELEASED_BEFORE_COMMIT']);
      });

      test('if it is initialized after the application, and beside providers that must not be touched', async () => {
        const source = database.create();
        const touchy = () => {
          throw new Error('Outside of a request');
        };
        const providers: Provider[] = [
          { provide: DataSource, useValue: source },
          { provide: 'PROXY', useValue: { proxy: new Proxy({}, { getOwnPropertyDescriptor: touchy }) } },
          { provide: 'GETTER', useValue: Object.defineProperty({}, 'manager', { enumerable: true, get: touchy }) },
        ];
        const app = await fixture.module({ providers });
        await source.initialize();
        fixture.closeLater(async () => source.destroy());
        expect(await misuse(source, app.get(LockService))).toEqual(['RELEASED_BEFORE_COMMIT']);
      });

      test('without changing the mocks and spies of a test', async () => {
        const [partial, mocked, spied] = [database.create(), database.create(), await database.source()];
        Object.assign(partial, { manager: {} });
        const mock = jest.spyOn(mocked.manager, 'transaction');
        await fixture.module({ providers: [{ provide: 'SOURCES', useValue: { partial, mocked, spied } }] });
        expect(Reflect.get(mocked.manager, 'transaction')).toBe(mock);
        const spy = jest.spyOn(EntityManager.prototype, 'transaction').mockResolvedValue('spied');
        fixture.closeLater(() => spy.mockRestore());
        expect(await spied.transaction(addInvoice)).toBe('spied');
        expect(database.warned()).toEqual([]);
      });

      test('in a testing module that is only compiled', async () => {
        const providers = [{ provide: DataSource, useFactory: async () => database.source() }];
        const builder = Test.createTestingModule({ imports: [fixture.lockModule()], providers });
        const app = await builder.setLogger(fixture.logs).compile();
        fixture.closeLater(async () => app.close());
        expect(await misuse(app.get(DataSource), app.get(LockService))).toEqual(['RELEASED_BEFORE_COMMIT']);
      });
    });
  });
});
