import { afterAll, beforeAll, beforeEach, expect, jest, test } from '@jest/globals';
import { FencedError, LockArgumentError } from 'nestjs-redis-lock';
import { fencedUpdate } from 'nestjs-redis-lock/typeorm';
import { DataSource, EntityManager, EntitySchema, In, IsNull, LessThan, Raw } from 'typeorm';
import { startPostgres } from '../../../testkit/servers/index.ts';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { ChildProcess } from '../../support/processes/child-process.js';
import { emptyDatabase, type TestDatabase } from '../../support/servers/mariadb.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis, sharedRedisUrl } from '../../support/servers/redis.js';
import { withDetails } from '../../support/assertions/with-details.js';

interface Row {
  id: number;
  stock: number;
  token: number | null;
  price?: number;
  deletedAt?: Date;
  shelf?: { id: number };
}

const Shelf = new EntitySchema<{ id: number }>({ name: 'shelf', columns: { id: { type: 'int', primary: true } } });
const Item = new EntitySchema<Row>({
  name: 'item',
  // A default order must not reach the query for the tokens.
  orderBy: { deletedAt: 'DESC' },
  columns: {
    id: { type: 'int', primary: true },
    stock: { type: 'int' },
    token: { type: 'bigint', name: 'fence', nullable: true },
    price: {
      type: 'int',
      default: 0,
      transformer: { to: (euros?: number) => euros && euros * 100, from: (cents) => cents / 100 },
    },
    deletedAt: { type: Date, name: 'deleted_at', deleteDate: true, nullable: true },
  },
  relations: { shelf: { type: 'many-to-one', target: 'shelf', createForeignKeyConstraints: false } },
});
const Unfenced = new EntitySchema<{ id: number }>({
  name: 'unfenced',
  columns: { id: { type: 'int', primary: true } },
});
const column = { column: 'token' };

export function describeFencedWrites(type: 'mariadb' | 'postgres'): void {
  describeWithRedis(`on ${type}`, () => {
    const fixture = NestFixture.use();
    let database: TestDatabase;
    let lagging: TestDatabase | undefined;
    const sources: DataSource[] = [];

    beforeAll(async () => {
      database = await (type === 'mariadb' ? emptyDatabase() : startPostgres());
      sources.push(await connect(), await connect({ flags: ['-FOUND_ROWS'] }));
      await source().synchronize();
    });

    afterAll(async () => {
      await Promise.all(sources.map(async (each) => each.destroy()));
      await lagging?.stop();
      await database?.stop();
    });

    beforeEach(async () => {
      const items = source().getRepository(Item);
      await items.clear();
      await items.insert([
        { id: 1, stock: 10, token: null, price: 1, shelf: { id: 7 } },
        { id: 2, stock: 10, token: 50, price: 90 },
      ]);
    });

    const connect = async (more: object = {}): Promise<DataSource> =>
      new DataSource({ type, url: database.url, entities: [Item, Shelf, Unfenced], ...more }).initialize();
    const source = (): DataSource => sources[0] as DataSource;
    const row = async (id: number): Promise<Row> => {
      const { stock, token } = await source().getRepository(Item).findOneByOrFail({ id });
      return { id, stock, token: token === null ? null : Number(token) };
    };

    test('queries the master to find out why nothing was written, and releases the connection', async () => {
      // Another database stands for a replica that lags.
      lagging = await (type === 'mariadb' ? emptyDatabase(database.url) : startPostgres());
      const replica = { url: lagging.url };
      sources.push(await connect({ ...replica, synchronize: true }));
      const replication = { master: { url: database.url }, slaves: [replica] };
      const replicated = await connect({ url: undefined, replication, poolSize: 1 });
      sources.push(replicated);
      expect(await replicated.manager.count(Item)).toBe(0);
      for (const token of [10, 11])
        await expect(fencedUpdate(replicated.manager, Item, { id: 2 }, { stock: 9 }, token, column)).rejects.toThrow(
          FencedError,
        );
    });

    test('rejects the late write of a holder that was suspended beyond its lease', async () => {
      const config = { url: sharedRedisUrl(), prefix: fixture.prefix, to: 'typeorm', type, database: database.url };
      const late = ChildProcess.start(new URL('../../support/processes/fenced-writer.mjs', import.meta.url), config);
      fixture.closeLater(() => late.kill('SIGKILL'));
      await late.waitForEvent('holding');
      late.kill('SIGSTOP');
      const token = await fixture.client().run(
        'order',
        async (lock) => {
          await fencedUpdate(source().manager, Item, { id: 1 }, { stock: () => 'stock - 1' }, lock, column);
          return lock.fencingToken;
        },
        { wait: '50s' },
      );
      late.kill('SIGCONT');
      late.writeLine('write');
      expect(await late.waitForEvent('rejected')).toMatchObject({ code: 'LOCK_FENCED' });
      expect(await row(1)).toEqual({ id: 1, stock: 9, token });
      expect(await late.exit()).toEqual({ code: 0, signal: null });
    });

    test('writes with the same or a larger token in one statement, and rejects a smaller one', async () => {
      const { manager } = source();
      expect(await fencedUpdate(manager, Item, { id: 2 }, { stock: 9 }, 50, column)).toBe(1);
      expect(await fencedUpdate(manager, Item, { id: 2 }, { stock: 8 }, { fencingToken: 60 }, column)).toBe(1);
      const error = await fencedUpdate(manager, Item, { id: 2 }, { stock: 0 }, 59, column).catch(
        (reason: unknown) => reason,
      );
      expect(error).toBeInstanceOf(FencedError);
      expect(error).toMatchObject({ key: 'item', fencingToken: 59, newerToken: 60 });
      expect(await row(2)).toEqual({ id: 2, stock: 8, token: 60 });
      expect(await fencedUpdate(manager, Item, { id: 3 }, { stock: 0 }, 59, column)).toBe(0);
    });

    test('refuses a column that TypeORM never updates, and writes nothing', async () => {
      const token = { ...Item.options.columns.token!, update: false };
      const columns = { id: { type: 'int', primary: true }, stock: { type: 'int' }, token } as const;
      const Frozen = new EntitySchema<Row>({ name: 'item', columns });
      const frozen = await connect({ entities: [Frozen] });
      sources.push(frozen);
      const before = await row(1);
      await expect(fencedUpdate(frozen.manager, Frozen, { id: 1 }, { stock: 9 }, 60, column)).rejects.toThrow(
        /"token" of item.*Remove "update: false"/,
      );
      expect(await row(1)).toEqual(before);
    });

    test.each([0, 1])('accepts the same values again, however the driver counts rows (%i)', async (which) => {
      const { manager } = sources[which] as DataSource;
      await fencedUpdate(manager, Item, { id: 1 }, { stock: 9 }, 60, column);
      expect(await fencedUpdate(manager, Item, { id: 1 }, { stock: 9 }, 60, column)).toBe(
        type === 'mariadb' ? 1 - which : 1,
      );
      expect(await row(1)).toEqual({ id: 1, stock: 9, token: 60 });
    });

    test('rejects a stale token on a soft-deleted row too', async () => {
      const { manager } = source();
      await fencedUpdate(manager, Item, { id: 2 }, { deletedAt: new Date() }, 60, column);
      const stale = fencedUpdate(manager, Item, { id: 2 }, { stock: 0 }, 59, column);
      await expect(stale).rejects.toMatchObject({ code: 'LOCK_FENCED', newerToken: 60 });
    });

    test('writes only those of several rows that no later holder has written', async () => {
      const { manager } = source();
      expect(await fencedUpdate(manager, Item, { id: In([1, 2]) }, { stock: 1 }, 40, column)).toBe(1);
      expect([(await row(1)).stock, (await row(2)).stock]).toEqual([1, 10]);
    });

    test('rejects a stale token in a transaction whose snapshot is older than the other write', async () => {
      // With this setting, the default since 11.6.2, MariaDB refuses the write itself.
      const sql = "SHOW VARIABLES LIKE 'innodb_snapshot_isolation'";
      const [setting] = type === 'mariadb' ? await source().query<{ Value: string }[]>(sql) : [];
      const refusal = setting?.Value === 'ON' ? { errno: 1020 } : { newerToken: 70 };
      await source().transaction(async (manager) => {
        expect(await manager.countBy(Item, { id: 2 })).toBe(1);
        await fencedUpdate(source().manager, Item, { id: 2 }, { stock: 9 }, 70, column);
        await expect(fencedUpdate(manager, Item, { id: 2 }, { stock: 0 }, 60, column)).rejects.toMatchObject(refusal);
      });
      expect(await row(2)).toEqual({ id: 2, stock: 9, token: 70 });
    });

    test.each([
      [{ shelf: { id: 7 } }, [0, 10]],
      [{ id: 2, shelf: {} }, [10, 0]],
      [{ id: 2, deletedAt: IsNull() }, [10, 0]],
      [
        [{ id: 1 }, { id: 3 }],
        [0, 10],
      ],
      [{ id: 1, deletedAt: null }, [10, 10]],
      [{ id: 1, stock: undefined }, [10, 10]],
    ])('writes the rows that %j selects, and no others', async (where, stocks) => {
      const written = await fencedUpdate(source().manager, Item, where as never, { stock: 0 }, 60, column);
      expect([(await row(1)).stock, (await row(2)).stock]).toEqual(stocks);
      expect(written).toBe(stocks.filter((stock) => stock === 0).length);
    });

    test.each([[[{ id: 1 }, { id: null }]], [{ shelf: { id: 7, name: undefined } }]])(
      "writes nothing for %j, which TypeORM's update refuses",
      async (where) => {
        const { manager } = source();
        const cause = await rejection(manager.update(Item, where, { stock: 0 }));
        const error = await rejection(fencedUpdate(manager, Item, where as never, { stock: 0 }, 60, column));
        expect(error).toMatchObject({ code: 'LOCK_ARGUMENT', cause });
        expect(await row(1)).toEqual({ id: 1, stock: 10, token: null });
      },
    );

    test('applies the token to each side of an OR in a raw condition', async () => {
      const id = Raw((name) => `${name} = 2 OR ${name} = 3`);
      const stale = fencedUpdate(source().manager, Item, { id }, { stock: 0 }, 40, column);
      await expect(stale).rejects.toMatchObject({ code: 'LOCK_FENCED', newerToken: 50 });
      expect(await row(2)).toEqual({ id: 2, stock: 10, token: 50 });
    });

    test("applies a column's transformer to an operator once", async () => {
      const { manager } = source();
      expect(await fencedUpdate(manager, Item, { price: LessThan(2) }, { stock: 0 }, 60, column)).toBe(1);
      const stale = fencedUpdate(manager, Item, { price: In([90]) }, { stock: 0 }, 40, column);
      await expect(stale).rejects.toMatchObject({ code: 'LOCK_FENCED', newerToken: 50 });
      expect([(await row(1)).stock, (await row(2)).stock]).toEqual([0, 10]);
    });

    test("causes no rejection of TypeORM's update that a tracer could record", async () => {
      const update = jest.spyOn(EntityManager.prototype, 'update');
      await fencedUpdate(source().manager, Item, { id: 1 }, { stock: 0 }, 60, column);
      const calls = update.mock.results.map(({ value }) => value);
      update.mockRestore();
      expect(await Promise.allSettled(calls)).not.toContainEqual(expect.objectContaining({ status: 'rejected' }));
    });

    test('returns 0 in a transaction if no row matches, and the transaction goes on', async () => {
      await source().transaction(async (manager) => {
        expect(await fencedUpdate(manager, Item, { id: 2, stock: 0 }, { stock: 1 }, 60, column)).toBe(0);
        expect(await fencedUpdate(manager, Item, { id: 2 }, { stock: 9 }, 60, column)).toBe(1);
      });
      expect(await row(2)).toEqual({ id: 2, stock: 9, token: 60 });
    });

    test('is undone with the transaction', async () => {
      const failed = source().transaction(async (manager) => {
        await fencedUpdate(manager, Item, { id: 2 }, { stock: 0 }, 60, column);
        throw new Error('rolled back');
      });
      await expect(failed).rejects.toThrow('rolled back');
      expect(await row(2)).toEqual({ id: 2, stock: 10, token: 50 });
    });

    test.each([
      [Unfenced, { id: 1 }, 5, 'unfenced has no column "fence"'],
      [Item, { id: 1 }, 5, 'item has no column "fence"'],
      [Item, {}, 5, 'select the rows of item'],
      [Item, { id: undefined }, 5, 'select the rows of item'],
      [Item, { shelf: {} }, 5, 'select the rows of item'],
      [Item, [{ id: 1 }, {}], 5, 'select the rows of item'],
      [Item, [{ id: 1 }, { shelf: {} }], 5, 'select the rows of item'],
      [Item, [], 5, 'select the rows of item'],
      [Item, [1], 5, 'select the rows of item'],
      [Item, '1', 5, 'select the rows of item'],
      [Item, null, 5, 'select the rows of item'],
      [Item, { id: 1 }, -1, 'the fencing token must be a positive integer (got -1)'],
    ])('rejects invalid input before anything is sent (%#)', async (entity, where, lock, message) => {
      const options = message.includes('no column') ? {} : column;
      const refused = fencedUpdate(
        source().manager,
        entity as typeof Item,
        where as never,
        { stock: 0 },
        lock,
        options,
      );
      await expect(refused).rejects.toBeInstanceOf(LockArgumentError);
      await expect(refused).rejects.toThrow(withDetails(message));
    });
  });
}
