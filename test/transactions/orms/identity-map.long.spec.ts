import { beforeEach, expect, test } from '@jest/globals';
import { hasOrms } from '../../../testkit/orms/index.ts';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { describeIf, describeWithMariadb, describeWithRedis } from '../../support/servers/redis.js';
import { DatabaseFixture } from '../support/database.js';
import { OrmFixture, type Node, type Orm } from './orm-fixture.js';

type Manager = Orm['root'];
type Program = (node: Node, em: Manager, passed: { number: number }) => Promise<unknown>;

const find = async (em: Manager, options?: object) => em.findOneOrFail('Invoice', 1, options);

async function bump(em: Manager, options?: object): Promise<void> {
  (await find(em, options)).number++;
  await em.flush();
}

describeWithRedis("MikroORM's identity map", () => {
  describeWithMariadb('on MariaDB', () => {
    describeIf(hasOrms(), 'ORMs')('after a guard has loaded a row, and another holder has set it to 5', () => {
      const fixture = NestFixture.use();
      const database = DatabaseFixture.use(fixture);
      const orms = new OrmFixture(fixture, 'MikroORM', database);
      beforeEach(() => database.admin.query('INSERT INTO invoice (id, number) VALUES (1, 0)'));

      async function run(program: Program) {
        const node = await orms.node();
        const em = node.orm.root;
        const passed = await find(em);
        await database.admin.query('UPDATE invoice SET number = 5');
        await program(node, em, passed);
        return [...(await database.numbers()), ...orms.warned()];
      }

      test.each<[string, Program]>([
        ['found by its ID', async ({ service }, em) => service.locked(async () => bump(em))],
        ['found in a transaction', async ({ service }, em) => service.locked(async () => em.transactional(bump))],
        ['passed in', async ({ service }, em, passed) => service.locked(async () => (passed.number++, em.flush()))],
      ])('loses that update if the entity is %s under the lock, and logs it', async (_, program) => {
        expect(await run(program)).toEqual([1, 'STALE_ENTITY']);
      });

      test('logs a stale entity that is only read', async () => {
        expect(await run(async ({ service }, em) => service.locked(async () => find(em)))).toEqual([5, 'STALE_ENTITY']);
      });

      test.each<[string, (em: Manager, passed: object) => Promise<unknown>]>([
        ['refresh: true', async (em) => bump(em, { refresh: true })],
        ['em.refresh()', async (em, passed) => [await em.refresh(passed), await bump(em)]],
        ['clear: true', async (em) => em.transactional(bump, { clear: true })],
        ['a fork', async (em) => em.fork().transactional(bump)],
      ])('keeps that update quietly with %s', async (_, work) => {
        const program: Program = async ({ service }, em, passed) => service.locked(async () => work(em, passed));
        expect(await run(program)).toEqual([6]);
      });

      test('logs nothing for an entity that was loaded under an outer lock', async () => {
        const program: Program = async ({ service, locks }, em) =>
          locks.run('outer', async () => [
            await bump(em, { refresh: true }),
            await service.locked(async () => bump(em)),
          ]);
        expect(await run(program)).toEqual([7]);
      });

      test.each<[string, string[]]>([
        ['before', ['STALE_ENTITY']],
        ['after', []],
      ])('compares an entity from %s the first lock that a transaction keeps with that lock', async (when, logged) => {
        const program: Program = async ({ locks }, em) =>
          em.transactional(
            async (tx: Manager) => {
              const load = async () => find(tx, { refresh: true });
              // The inner lock ends first, so the transaction keeps it before the older one.
              await locks.run('first', async () => {
                if (when === 'after') await load();
                await locks.run('inner', () => 1);
              });
              await locks.run('last', async () => find(tx));
            },
            { isolationLevel: 'read committed' },
          );
        expect(await run(program)).toEqual([5, ...logged]);
      });

      test("logs nothing for an entity that was loaded after acquire(), outside the handle's run()", async () => {
        const program: Program = async ({ locks }, em) => {
          const lock = await locks.acquire('invoice');
          await find(em, { refresh: true });
          await lock.run(async () => bump(em));
          await lock.release();
        };
        expect(await run(program)).toEqual([6]);
      });

      test('logs nothing for an entity that was upserted under the lock', async () => {
        const program: Program = async ({ service }, em, passed) =>
          service.locked(async () => {
            em.clear();
            const made = Object.assign(Reflect.construct(passed.constructor, []), { id: 1, number: 7 });
            (await em.upsert(made)).number++;
            await em.flush();
          });
        expect(await run(program)).toEqual([8]);
      });

      test('logs nothing under an idempotent call, which guards no rows', async () => {
        expect(await run(async ({ service }, em) => service.once(async () => find(em)))).toEqual([5]);
      });
    });
  });
});
