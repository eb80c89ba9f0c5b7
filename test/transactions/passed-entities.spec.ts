import { expect, test } from '@jest/globals';
import { Locked, type LockService } from 'nestjs-redis-lock';
import { EntitySchema, type EntityManager } from 'typeorm';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { describeWithMariadb, describeWithRedis } from '../support/servers/redis.js';
import { DatabaseFixture } from './support/database.js';

class Invoice {
  id!: number;
  number!: number;
}

const schema = new EntitySchema<Invoice>({
  name: 'Invoice',
  target: Invoice,
  columns: { id: { type: 'int', primary: true, generated: true }, number: { type: 'int' } },
});

class Invoices {
  @Locked('invoice')
  async locked(_passed: unknown, work: () => Promise<unknown>): Promise<void> {
    await work();
  }

  @Locked(['invoice', 'other'])
  async both(_passed: unknown, work: () => Promise<unknown>): Promise<void> {
    await work();
  }
}

interface Given {
  invoices: Invoices;
  locks: LockService;
  manager: EntityManager;
  load: (manager?: EntityManager, options?: object) => Promise<Invoice>;
  /** Adds one to the entity, and saves it. */
  bump: (invoice: Invoice, manager?: EntityManager) => () => Promise<unknown>;
  /** Passes the entity to a method that does so. */
  pass: (invoice: Invoice, manager?: EntityManager) => Promise<unknown>;
}

describeWithRedis('Saving an entity under a lock', () => {
  describeWithMariadb('on MariaDB', () => {
    const fixture = NestFixture.use();
    const database = DatabaseFixture.use(fixture);

    async function run(program: (given: Given) => Promise<unknown>): Promise<void> {
      const lock = { warnings: 'throw' } as const;
      const { app, source, locks } = await database.node({
        providers: [Invoices],
        source: { entities: [schema] },
        lock,
      });
      const invoices = app.get(Invoices);
      await source.query('INSERT INTO invoice (id, number) VALUES (1, 0)');
      const load: Given['load'] = async (manager = source.manager, options) =>
        manager.findOneOrFail(Invoice, { where: { id: 1 }, ...options });
      const bump: Given['bump'] =
        (invoice, manager = source.manager) =>
        async () =>
          manager.save(Object.assign(invoice, { number: invoice.number + 1 }));
      const pass: Given['pass'] = async (invoice, manager) => invoices.locked(invoice, bump(invoice, manager));
      await program({ invoices, locks, manager: source.manager, load, bump, pass });
    }

    test.each<[string, (given: Given) => Promise<unknown>]>([
      ['as an argument', async ({ load, pass }) => pass(await load())],
      [
        'in a field',
        async ({ invoices, load, bump }) => load().then(async (one) => invoices.locked({ one }, bump(one))),
      ],
      ['with two keys', async ({ invoices, load, bump }) => load().then(async (one) => invoices.both(one, bump(one)))],
      [
        'in an idempotent job',
        async ({ locks, load, pass }) =>
          locks.idempotent(crypto.randomUUID(), async () => void (await pass(await load()))),
      ],
      [
        'in a transaction',
        async ({ manager, load, pass }) =>
          manager.transaction('READ COMMITTED', async (tx) => pass(await load(tx), tx)),
      ],
    ])('logs once, and never throws, if it is passed %s', async (_, program) => {
      await run(async (given) => [await program(given), await program(given)]);
      expect(fixture.logs.of('warn')).toEqual([
        expect.stringMatching(/^\[STALE_ENTITY] Invoices\.\w+: .*Pass the entity's ID/),
      ]);
      expect(await database.numbers()).toEqual([2]);
    });

    test.each<[string, (given: Given) => Promise<unknown>]>([
      [
        'loaded again',
        async ({ invoices, load, bump }) => invoices.locked(await load(), async () => bump(await load())()),
      ],
      [
        'reloaded in place',
        async ({ invoices, load, bump }) =>
          load().then(async (one) => invoices.locked(one, async () => bump(Object.assign(one, await load()))())),
      ],
      [
        'loaded under an outer lock',
        async ({ locks, load, pass }) => locks.run('other', async () => pass(await load())),
      ],
      [
        'loaded in an "await using" block',
        async ({ locks, load, pass }) => {
          await using lock = await locks.acquire('other');
          await pass(await load());
          lock.assertHeld();
        },
      ],
      [
        'loaded under a lock that the transaction keeps',
        async ({ locks, manager, load, pass }) =>
          manager.transaction('READ COMMITTED', async (tx) => pass(await locks.run('other', async () => load(tx)), tx)),
      ],
      [
        'read FOR UPDATE',
        async ({ manager, load, pass }) =>
          manager.transaction(async (tx) => pass(await load(tx, { lock: { mode: 'pessimistic_write' } }), tx)),
      ],
      ...[' for update', '\nFOR UPDATE', ' LOCK IN SHARE MODE'].map(
        (clause): [string, (given: Given) => Promise<unknown>] => [
          `read after a SELECT with ${JSON.stringify(clause)}`,
          async ({ manager, load, pass }) =>
            manager.transaction('READ COMMITTED', async (tx) => {
              await tx.query(`select id from invoice${clause}`);
              await pass(await load(tx), tx);
            }),
        ],
      ),
      [
        'a DTO',
        async ({ invoices, manager }) => {
          const dto = { id: 1, number: 1 };
          await invoices.locked(dto, async () => manager.save(Invoice, dto));
        },
      ],
      [
        'just inserted',
        async ({ manager, pass }) => {
          await manager.clear(Invoice);
          await pass(await manager.save(manager.create(Invoice, { number: 0 })));
        },
      ],
    ])('logs nothing if it was %s', async (_, program) => {
      await run(program);
      expect([database.warned(), await database.numbers()]).toEqual([[], [1]]);
    });
  });
});
