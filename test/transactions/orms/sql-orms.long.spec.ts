import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { Locked, LockLostError, LockService } from 'nestjs-redis-lock';
import { makeLost } from 'nestjs-redis-lock/testing';
import { hasOrms, imported } from '../../../testkit/orms/index.ts';
import { NestFixture, shuttingDown } from '../../nest/support/nest-fixture.js';
import { describeIf, describeWithPostgres, describeWithRedis } from '../../support/servers/redis.js';
import { deferred } from '../../support/time/wait-for.js';
import { DatabaseFixture } from '../support/database.js';
import { Declined } from '../support/openers.js';
import { describeByHand } from './by-hand-rules.js';
import { byHand as inByHand, decline, elsewhere, OrmFixture, Service, type Orm, type OrmName } from './orm-fixture.js';
import { describeOrmRules, describeSavepoints } from './orm-rules.js';

const WITH_SAVEPOINTS: OrmName[] = ['Prisma 7', 'Prisma 8', 'Drizzle', 'Knex', 'Sequelize', 'MikroORM'];

describeWithRedis('Other ORMs', () => {
  describeWithPostgres('on PostgreSQL', () => {
    const fixture = NestFixture.use();
    const database = DatabaseFixture.use(fixture, 'postgres');
    const describeOrm = (name: OrmName, tests: (orms: OrmFixture) => void) =>
      describeIf(hasOrms(), 'ORMs')(name, () => tests(new OrmFixture(fixture, name, database)));

    for (const name of ['Prisma 6', 'Kysely', ...WITH_SAVEPOINTS] as const) describeOrm(name, describeOrmRules);
    for (const name of WITH_SAVEPOINTS) describeOrm(name, describeSavepoints);
    for (const name of ['Kysely', 'Knex', 'Sequelize', 'MikroORM'] as const) describeOrm(name, describeByHand);

    // oxlint-disable-next-line typescript/no-explicit-any
    describe.each<[OrmName, (client: any, tx: any) => Promise<{ inner: unknown; undo: () => unknown }>]>([
      [
        'Knex',
        async (_, tx) =>
          tx.transaction().then((inner: { rollback(): unknown }) => ({ inner, undo: () => inner.rollback() })),
      ],
      [
        'Sequelize',
        async (client, transaction) =>
          client
            .transaction({ transaction })
            .then((inner: { rollback(): unknown }) => ({ inner, undo: () => inner.rollback() })),
      ],
      [
        'Kysely',
        async (_, tx) => ({
          inner: (await tx.savepoint('a').execute()).withoutPlugins(),
          undo: () => tx.rollbackToSavepoint('a').execute(),
        }),
      ],
    ])('a savepoint without a callback', (name, savepoint) => {
      describeOrm(name, (orms) => {
        test('leaves its locks to the transaction, and its rollback drops only its own results', async () => {
          const { orm, service, locks } = await orms.node();
          const pay = async (tx: unknown, attempt: string) => service.once(async () => orm.pay(tx, attempt), tx);
          await inByHand(orm, async (tx) => {
            const { inner, undo } = await savepoint(orm.client, tx);
            await service.locked(async () => pay(inner, 'undone'), inner);
            await undo();
            expect(await locks.isLocked('invoice')).toBe(true);
          });
          for (const attempt of ['retry', 'repeat']) await inByHand(orm, async (tx) => pay(tx, attempt));
          expect([await database.payments(), await fixture.isLocked('invoice')]).toEqual([['retry'], false]);
        });

        test('that is never ended keeps nothing after the commit', async () => {
          const { orm, service } = await orms.node();
          await inByHand(orm, async (tx) => {
            const { inner } = await savepoint(orm.client, tx);
            await service.locked(async () => orm.pay(inner, 'paid'), inner);
          });
          expect([await database.payments(), await fixture.lockedKeys()]).toEqual([['paid'], []]);
        });
      });
    });

    describeOrm('Prisma 7', (orms) => {
      test('an extended client keeps locks, and an array of queries runs as it is', async () => {
        const { orm, addInvoice } = await orms.node();
        const kept = async (tx: unknown) => addInvoice(tx).then(async () => fixture.lockedKeys());
        expect(await orm.client.$extends({}).$transaction(kept)).toEqual(['invoice']);
        expect(await orm.client.$transaction([orm.countInvoices(orm.root)])).toEqual([1]);
      });
    });

    for (const name of ['Prisma 6', 'Prisma 7'] as const) {
      describeOrm(name, (orms) => {
        test("the Decimal of a generated client comes back in an idempotent call's repeat", async () => {
          const { orm, locks } = await orms.node();
          const read = async () => locks.idempotent('sum', async () => orm.client.$queryRaw`SELECT 19.9 AS sum`);
          const [[first], [repeat]] = [await read(), await read()];
          expect([first.sum.constructor.isDecimal(repeat.sum), repeat.sum.plus(1).toFixed(2)]).toEqual([true, '20.90']);
          expect(await orm.client.$queryRaw`SELECT ${repeat.sum}::numeric = 19.9 AS same`).toEqual([{ same: true }]);
        });
      });
    }

    describeOrm('Kysely', (orms) => {
      test("a copy of a callback's tx stands for it", async () => {
        const { orm, service } = await orms.node();
        const read = async (tx: { withoutPlugins(): unknown }) =>
          elsewhere(async () => service.reading(() => 1, tx.withoutPlugins())).then(async () =>
            fixture.isLocked('invoice'),
          );
        expect(await orm.transaction(read)).toBe(true);
      });
    });

    describeOrm('Sequelize', (orms) => {
      test("a rollback of what seems unfinished doesn't fail a commit that isn't awaited", async () => {
        const { orm, service } = await orms.node();
        await service.locked(async () => {
          const tx = await orm.client.transaction();
          await orm.pay(tx, 'paid');
          await Promise.all([tx.commit(), tx.finished ?? tx.rollback()]);
        });
        expect(await database.payments()).toEqual(['paid']);
      });

      test("a test's fake transaction is left alone", async () => {
        const fake = { commit() {} };
        const client = { transaction: async () => fake, define() {}, getQueryInterface() {}, authenticate() {} };
        await orms.node({}, { ...(await orms.open()), client });
        expect(await client.transaction()).toBe(fake);
      });
    });

    describeOrm('Knex', (orms) => {
      test('a callback that rolls back by hand drops a result', async () => {
        const { orm, service } = await orms.node();
        const pay = async (tx: unknown, attempt: string) => service.once(async () => orm.pay(tx, attempt), tx);
        await orm.transaction(async (tx) => [await pay(tx, 'undone'), await tx.rollback()]);
        await orm.transaction(async (tx) => pay(tx, 'retry'));
        expect(await database.payments()).toEqual(['retry']);
      });

      test('a callback that commits by hand keeps its lock, and is rolled back after a loss', async () => {
        const { orm, addInvoice, locks } = await orms.node();
        const byHand = async (then: () => Promise<unknown>) =>
          orm.transaction((tx) => void addInvoice(tx).then(then).then(tx.commit, tx.rollback));
        expect(await byHand(async () => fixture.lockedKeys())).toEqual(['invoice']);
        await expect(byHand(async () => makeLost(locks, 'invoice'))).rejects.toThrow(LockLostError);
        expect(await database.numbers()).toEqual([1]);
      });

      test('an awaited commit by hand frees the locks quietly, or rejects after a loss', async () => {
        const { orm, service, addInvoice, locks } = await orms.node();
        const after: unknown[] = [];
        const work = async (tx: { commit(): Promise<unknown> }, before: () => unknown) => {
          await addInvoice(tx);
          await service.locked(async () => [await before(), await tx.commit()]);
          after.push(await locks.tryRun('invoice', () => 1));
        };
        let callback: Promise<void> | undefined;
        const byHand = async (before: () => unknown) => orm.transaction((tx) => (callback = work(tx, before)));
        await byHand(() => undefined);
        // Knex's promise settles with the commit, while the callback goes on.
        await callback;
        expect(orms.warned()).toEqual([]);
        await expect(byHand(async () => makeLost(locks, 'invoice'))).rejects.toThrow(LockLostError);
        expect([after, await database.numbers()]).toEqual([[{ ran: true, value: 1 }], [1]]);
      });

      test('an error right behind a commit by hand repeats no work', async () => {
        const { orm, service } = await orms.node();
        const pay = async (tx: unknown, attempt: string) => service.once(async () => orm.pay(tx, attempt), tx);
        await orm.transaction(async (tx) => [await pay(tx, 'first'), void tx.commit(), decline()]);
        await orm.transaction(async (tx) => pay(tx, 'repeat'));
        expect(await database.payments()).toEqual(['first']);
      });

      test("a refused commit that isn't awaited rejects only executionPromise", async () => {
        const { orm, service, locks } = await orms.node();
        const tx = await orm.client.transaction();
        await service.locked(async () => orm.pay(tx, 'late'), tx);
        await makeLost(locks, 'invoice');
        void tx.commit();
        await expect(tx.executionPromise).rejects.toThrow(LockLostError);
        expect(await database.payments()).toEqual([]);
      });

      test.each([{}, { reentrant: true }])(
        'a callback that only passes its tx on counts as none, with %j',
        async (options) => {
          const { orm, service, addInvoice } = await orms.node({ wait: '2s', ...options });
          await service.locked(async () => {
            const { tx } = await new Promise<{ tx: { commit(): Promise<void> } }>(
              (resolve) => void orm.transaction((given) => resolve({ tx: given as never })),
            );
            await service.locked(async () => orm.addInvoice(tx, 1), tx);
            await addInvoice(tx);
            await tx.commit();
          });
          expect(await database.numbers()).toEqual([1, 2]);
        },
      );

      test('a callback that passes its tx on and goes on takes turns with a parallel transaction', async () => {
        const { orm, service, locks } = await orms.node();
        const added = deferred();
        const add = async (tx: unknown) =>
          locks.run('invoice', async () => orm.addInvoice(tx, (await orm.countInvoices(tx)) + 1), { reentrant: true });
        const work = async (tx: { raw(sql: string): unknown }) => {
          await orm.countInvoices(tx);
          await elsewhere(async () => service.once(() => 1, tx));
          await add(tx);
          added.resolve();
          await tx.raw('SELECT pg_sleep(0.2)');
        };
        await service.locked(async () =>
          Promise.all([
            orm.transaction((tx) => void work(tx).then(tx.commit, tx.rollback)),
            added.promise.then(async () => orm.transaction(add)),
          ]),
        );
        expect(await database.numbers()).toEqual([1, 2]);
      });

      test('a callback that goes on without a promise is drained before the shutdown hooks', async () => {
        const orm = await orms.open();
        const order: string[] = [];
        const hook = { provide: 'hook', useValue: { beforeApplicationShutdown: () => order.push('hook') } };
        const { providers, imports } = orms.partsWith(orm);
        const lock = { shutdown: { drain: '50s' } } as const;
        const app = await fixture.module({ imports, providers: [...providers, hook], lock });
        const called = deferred();
        const work = async (tx: unknown) => {
          await app.get(Service).locked(() => 1, tx);
          called.resolve();
          await shuttingDown(app.get(LockService));
          await orm.pay(tx, 'late');
          order.push('work');
        };
        const working = orm.transaction((tx) => void work(tx).then(tx.commit, tx.rollback));
        await called.promise;
        await Promise.all([working, app.close()]);
        expect(order).toEqual(['work', 'hook']);
      });

      describe('a commit by hand that fails', () => {
        beforeEach(() =>
          database.admin.query('ALTER TABLE payment ADD CONSTRAINT late UNIQUE (name) INITIALLY DEFERRED'),
        );
        afterEach(() => database.admin.query('ALTER TABLE payment DROP CONSTRAINT late'));
        const twice = async (orm: Orm, tx: unknown) => [await orm.pay(tx, 'twice'), await orm.pay(tx, 'twice')];

        test('rejects under an idempotent call that awaits it, so that a retry does the work', async () => {
          const { orm, service } = await orms.node();
          const handOn = async (tx: unknown) => service.locked(async () => twice(orm, tx), tx);
          const failing = service.once(async () => inByHand(orm, handOn));
          await expect(failing).rejects.toMatchObject({ code: '23505' });
          await service.once(async () => inByHand(orm, async (tx) => orm.pay(tx, 'retry')));
          expect([await database.payments(), orms.warned()]).toEqual([['retry'], []]);
        });

        test('rejects too if the work has only hung a hook on executionPromise', async () => {
          const { orm, service } = await orms.node();
          const work = async (tx: { executionPromise: Promise<unknown> }) => {
            tx.executionPromise = tx.executionPromise.catch(() => undefined);
            await twice(orm, tx);
          };
          const failing = service.once(async () => inByHand(orm, async (tx) => work(tx as never)));
          await expect(failing).rejects.toMatchObject({ code: '23505' });
        });

        test.each(['before', 'after'])(
          'leaves no rejection unhandled if executionPromise is replaced %s commit()',
          async (when) => {
            const { orm, service } = await orms.node();
            const tx = await orm.client.transaction();
            await service.locked(async () => twice(orm, tx), tx);
            const committing = when === 'after' ? tx.commit() : undefined;
            tx.executionPromise = tx.executionPromise.then(() => 'mailed');
            await (committing ?? tx.commit());
            await expect(tx.executionPromise).rejects.toMatchObject({ code: '23505' });
          },
        );

        test.each([
          ['awaits the transaction after the commit', false],
          ['has handed tx to a locked method too', true],
        ])('leaves no rejection unhandled if an idempotent call %s', async (_, isHanded) => {
          const { orm, service } = await orms.node();
          const failing = service.once(async () => {
            const begun = Promise.withResolvers<{ commit(): Promise<unknown> }>();
            const done = orm.client.transaction((tx: never) => void begun.resolve(tx));
            const tx = await begun.promise;
            await (isHanded ? service.locked(async () => twice(orm, tx), tx) : twice(orm, tx));
            await tx.commit();
            await done;
          });
          await expect(failing).rejects.toMatchObject({ code: '23505' });
          expect(await database.payments()).toEqual([]);
        });

        test('resolves where nothing is recorded, as it does without the library', async () => {
          const { orm, service } = await orms.node();
          const work = async () => inByHand(orm, async (tx) => twice(orm, tx));
          await service.locked(work);
          await service.charge(work);
          expect([await database.payments(), orms.warned()]).toEqual([[], []]);
        });

        test.each([
          ['quietly if the work awaits executionPromise', true, []],
          ['with a notice if the work awaits nothing', false, ['RECORDED_BEFORE_COMMIT']],
        ])('resolves %s', async (_, isObserved, warnings) => {
          const { orm, service } = await orms.node();
          let floating: Promise<unknown> | undefined;
          await service.once(async () => {
            const tx = await orm.client.transaction();
            await twice(orm, tx);
            floating = Promise.resolve().then(tx.commit, tx.rollback);
            await (isObserved ? Promise.allSettled([tx.executionPromise]) : orm.countInvoices(orm.root));
          });
          await expect(floating).resolves.toBeUndefined();
          expect([await database.payments(), orms.warned()]).toEqual([[], warnings]);
        });
      });

      test('a rollback after a commit by hand changes nothing', async () => {
        const { orm, service } = await orms.node();
        const pay = async (tx: unknown, attempt: string) => service.once(async () => orm.pay(tx, attempt), tx);
        await orm.transaction(async (tx) => [await pay(tx, 'first'), await tx.commit(), await tx.rollback()]);
        await orm.transaction(async (tx) => pay(tx, 'repeat'));
        await orm.transaction((tx) => {
          void service
            .locked(async () => orm.pay(tx, 'second'))
            .then(() => [tx.commit(), tx.isCompleted() || tx.rollback()]);
        });
        expect([await database.payments(), orms.warned()]).toEqual([['first', 'second'], []]);
      });
    });

    describe.each<[OrmName, (tx: never, hook: () => unknown) => unknown]>([
      ['Sequelize', (tx: { afterCommit(hook: unknown): void }, hook) => tx.afterCommit(hook)],
      [
        'MikroORM',
        (em: { getEventManager(): { registerSubscriber(each: object): void } }, afterTransactionCommit) =>
          em.getEventManager().registerSubscriber({ afterTransactionCommit }),
      ],
    ])('a hook after the commit', (name, afterCommit) => {
      describeOrm(name, (orms) => {
        test('finds the locks free, and its error repeats no work', async () => {
          const { orm, service, addInvoice } = await orms.node();
          let isLocked: boolean | undefined;
          const pay = async (attempt: string, hook: () => unknown) =>
            orm.transaction(async (tx) => {
              afterCommit(tx as never, hook);
              await service.once(async () => [await addInvoice(tx), await orm.pay(tx, attempt)], tx);
            });
          await expect(
            pay('first', async () => [(isLocked = await fixture.isLocked('invoice')), decline()]),
          ).rejects.toThrow(Declined);
          await pay('retry', () => undefined);
          expect([isLocked, await database.payments()]).toEqual([false, ['first']]);
        });

        test('does so without a callback too', async () => {
          const { orm, service } = await orms.node();
          const { tx, commit } = await orm.begin!();
          let isLocked: boolean | undefined;
          afterCommit(tx as never, async () => isLocked ?? [(isLocked = await fixture.isLocked('invoice')), decline()]);
          await service.locked(async () => service.once(async () => orm.pay(tx, 'first'), tx), tx);
          await expect(commit()).rejects.toThrow(Declined);
          await inByHand(orm, async (next) => service.once(async () => orm.pay(next, 'retry'), next));
          expect([isLocked, await database.payments()]).toEqual([false, ['first']]);
        });

        test('does not make a failed commit count', async () => {
          const { orm, service } = await orms.node();
          await database.admin.query('ALTER TABLE payment ADD CONSTRAINT late UNIQUE (name) INITIALLY DEFERRED');
          const pay = async (...names: string[]) =>
            orm.transaction(async (tx) => {
              afterCommit(tx as never, () => undefined);
              await service.once(async () => Promise.all(names.map(async (each) => orm.pay(tx, each))), tx);
            });
          const [failed] = await Promise.allSettled([pay('twice', 'twice')]);
          await database.admin.query('ALTER TABLE payment DROP CONSTRAINT late');
          await pay('retry');
          expect([failed.status, await database.payments()]).toEqual(['rejected', ['retry']]);
        });
      });
    });

    describeOrm('MikroORM', (orms) => {
      type Pay = (em: any, pay: (em: unknown) => unknown) => unknown; // oxlint-disable-line typescript/no-explicit-any
      test.each<[string, Pay, string]>([
        ['through the injected manager runs again', (em, pay) => pay(em), 'retry'],
        ['in a nested transaction runs again', (em, pay) => em.transactional(pay), 'retry'],
        [
          'in a new transaction does not',
          (em, pay) => em.transactional(pay, { propagation: 'requires_new' }),
          'undone',
        ],
        [
          'outside the transaction does not',
          (em, pay) => em.transactional(pay, { propagation: 'not_supported' }),
          'undone',
        ],
        ["in a fork's transaction does not", (em, pay) => em.fork().transactional(pay), 'undone'],
      ])('after a rollback, work that writes %s', async (_, write, paid) => {
        const { orm, service } = await orms.node();
        const pay = async (attempt: string) =>
          service.once(() => write(orm.client.em, async (em) => orm.pay(em, attempt)));
        await expect(orm.transaction(async () => [await pay('undone'), decline()])).rejects.toThrow(Declined);
        await orm.transaction(async () => pay('retry'));
        expect(await database.payments()).toEqual([paid]);
      });

      test.each<[string, Pay, string]>([
        ['writes through it runs again', (em, pay) => pay(em), 'retry'],
        ['forks it does not', (em, pay) => em.fork().transactional(pay), 'late'],
      ])('work that is handed em after its rollback, and %s', async (_, write, paid) => {
        const { orm, service } = await orms.node();
        const pay = async (em: unknown, attempt: string) =>
          service.once(() => write(em, async (own) => orm.pay(own, attempt)), em);
        const rolledBack = deferred();
        let late: Promise<unknown> | undefined;
        const failing = orm.transaction(async (em) => [
          (late = rolledBack.promise.then(async () => pay(em, 'late'))),
          decline(),
        ]);
        await expect(failing).rejects.toThrow(Declined);
        rolledBack.resolve();
        await late;
        await orm.transaction(async (em) => pay(em, 'retry'));
        expect(await database.payments()).toEqual([paid]);
      });

      test('em.begin() on the injected manager keeps the locks of methods that use that', async () => {
        const { orm, addInvoice } = await orms.node({ wait: '2s' });
        const [{ RequestContext }, { em }] = [await imported('@mikro-orm/core'), orm.client];
        const kept: unknown = await RequestContext.create(em, async () => {
          await em.begin();
          await addInvoice(em);
          await em.transactional(async () => addInvoice(em));
          const keys = await fixture.lockedKeys();
          await em.commit();
          return keys;
        });
        expect([kept, await fixture.lockedKeys(), await database.numbers()]).toEqual([['invoice'], [], [1, 2]]);
      });

      test('a begin() that is ignored inside a transaction stores no result', async () => {
        const { orm, service } = await orms.node();
        const pay = async (attempt: string, end: () => unknown) =>
          orm.client.em.transactional(
            async (em: { begin(): Promise<void>; commit(): Promise<void> }) => {
              await em.begin();
              await service.once(async () => orm.pay(em, attempt), em);
              await em.commit();
              end();
            },
            { ignoreNestedTransactions: true },
          );
        await expect(pay('undone', decline)).rejects.toThrow(Declined);
        await pay('retry', () => undefined);
        expect(await database.payments()).toEqual(['retry']);
      });

      test('a fork that keeps the transaction stands for it, also after a hook has failed a commit', async () => {
        const { orm, service } = await orms.node();
        const em = orm.client.em.fork();
        let failures = 1;
        await em.begin();
        const fork = em.fork({ keepTransactionContext: true });
        await service.locked(async () => orm.addInvoice(fork, 1), fork);
        em.getEventManager().registerSubscriber({ beforeFlush: () => failures-- > 0 && decline() });
        await expect(em.commit()).rejects.toThrow(Declined);
        expect(await fixture.lockedKeys()).toEqual(['invoice']);
        await em.commit();
        expect([await database.numbers(), await fixture.lockedKeys()]).toEqual([[1], []]);
      });

      test('transactional() with the ctx of a begin() leaves its locks to that transaction', async () => {
        const { orm, service } = await orms.node();
        const kept = await inByHand(orm, async (outer: Orm['root']) => {
          const work = async (em: unknown) => service.locked(async () => orm.addInvoice(em, 1), em);
          await orm.root.transactional(work, { ctx: outer.getTransactionContext() });
          return fixture.lockedKeys();
        });
        expect([kept, await fixture.lockedKeys(), await database.numbers()]).toEqual([['invoice'], [], [1]]);
      });

      test("a callback with a transaction's ctx that opens no savepoint leaves its locks alone", async () => {
        const { orm, addInvoice } = await orms.node();
        const kept = await orm.transaction(async (em) => {
          await addInvoice(em);
          const fork = orm.client.em.fork({ disableTransactions: true });
          await fork.transactional(async () => undefined, { ctx: em.getTransactionContext() });
          return fixture.lockedKeys();
        });
        expect(kept).toEqual(['invoice']);
      });

      test('its decorators accept a locked method', async () => {
        const { Transactional } = await imported('@mikro-orm/decorators/legacy');
        const orm = await orms.open();
        class Invoices {
          readonly em = orm.client.em;

          @Transactional()
          @Locked('invoice')
          async add(): Promise<void> {
            await orm.addInvoice(this.em, 1);
          }
        }
        await (await fixture.module({ providers: [Invoices] })).get(Invoices).add();
        expect(await database.numbers()).toEqual([1]);
      });

      test('a callback that runs in no transaction keeps no lock', async () => {
        const { orm, addInvoice } = await orms.node();
        const work = async (em: unknown) => addInvoice(em).then(async () => fixture.lockedKeys());
        expect(await orm.client.em.transactional(work, { propagation: 'supports' })).toEqual([]);
      });

      test('a lock that is lost during the last flush stops the commit', async () => {
        const { orm, service, locks } = await orms.node();
        const losing = orm.transaction(async (em) => {
          em.getEventManager().registerSubscriber({ beforeFlush: async () => makeLost(locks, 'invoice') });
          await service.locked(async () => orm.pay(em, 'late'));
        });
        await expect(losing).rejects.toThrow(LockLostError);
        expect(await database.payments()).toEqual([]);
      });

      test('a subscriber of the last flush re-enters a kept lock', async () => {
        const { orm, service } = await orms.node({ wait: '2s' });
        await orm.transaction(async (em) => {
          em.getEventManager().registerSubscriber({ beforeFlush: async () => service.locked(() => 1) });
          await service.locked(async () => orm.pay(em, 'paid'));
        });
        expect(await database.payments()).toEqual(['paid']);
      });
    });
  });
});
