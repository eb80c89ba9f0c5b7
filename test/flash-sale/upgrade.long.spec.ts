import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { TestApp } from '../../apps/flash-sale/test/test-app.js';
import { describeWithMariadbServer, uniquePrefix } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { FIRST_RELEASE_DATABASE, SaleDatabase } from './support/sale-database.js';

describeWithMariadbServer('Upgrading the example app', () => {
  const newDatabase = SaleDatabase.use();

  describe('the migrations', () => {
    let tables: Record<string, unknown>;
    beforeAll(async () => {
      const empty = await newDatabase();
      await empty.migrate();
      tables = await empty.tables();
    });

    test('convert a database of the first release with safety nets', async () => {
      const database = await newDatabase(`${FIRST_RELEASE_DATABASE} DELETE FROM voucher_order WHERE id = 2;
        ALTER TABLE voucher_order DROP INDEX one_order_a_user, ADD UNIQUE one_order_a_user (userId, voucherId)`);
      const contents = await database.contents();
      await database.migrate();
      expect([await database.tables(), await database.contents()]).toEqual([tables, contents]);
    });

    test('convert a database of the second release, and invent no createdAt', async () => {
      const database = await newDatabase();
      await database.migrate({ count: 3 });
      await database.query(`INSERT INTO seckill_voucher VALUES (1, 50, 9, NOW(), NOW());
        INSERT INTO voucher_order (id, userId, voucherId, status) VALUES ('a', 7, 1, 'refused'), ('b', 7, 1, 'pending')`);
      await database.migrate();
      expect(await database.tables()).toEqual(tables);
      expect(
        await database.query('SELECT * FROM seckill_voucher; SELECT * FROM voucher_order; SELECT * FROM sale_settings'),
      ).toMatchObject([
        [{ total: 50, stock: 9 }],
        [
          { id: 'a', status: 'refused' },
          { id: 'b', guarded: 1, createdAt: null },
        ],
        [{ orderIds: 'uuid', timeZone: 'UTC' }],
      ]);
    });

    test('resume after an interruption at every write', async () => {
      const database = await newDatabase(FIRST_RELEASE_DATABASE);
      const contents = await database.contents();
      const reached = new Set<string>();
      const beforeQuery = (sql: string, parameters?: unknown[]): void => {
        const statement = sql + JSON.stringify(parameters);
        if (/^\s*(SELECT|SHOW|ROLLBACK)/.test(sql) || reached.has(statement)) return;
        reached.add(statement);
        throw new Error('interrupted');
      };
      for (;;) {
        const error = await database.migrate({ beforeQuery }).catch((thrown: unknown) => thrown);
        if (!error) break;
        expect(error).toMatchObject({ message: expect.stringContaining('interrupted') });
      }
      expect(reached.size).toBeGreaterThan(15);
      expect(await database.contents()).toEqual(contents);
      expect(await database.query('SELECT total FROM seckill_voucher')).toEqual([{ total: 100 }, { total: 1 }]);
      expect(await database.tables()).toEqual(tables);
    });

    test('report a foreign key to the orders before they change any table', async () => {
      const database = await newDatabase(`${FIRST_RELEASE_DATABASE}
        CREATE TABLE shipment (orderId INT, FOREIGN KEY (orderId) REFERENCES voucher_order (id))`);
      const before = await database.tables();
      await expect(database.migrate()).rejects.toThrow('drop the foreign keys on shipment.orderId');
      expect(await database.tables()).toMatchObject(before);
    });

    test('need neither TRIGGER nor LOCK TABLES', async () => {
      const old = await newDatabase(FIRST_RELEASE_DATABASE);
      await old.query(
        `CREATE USER shop@'127.0.0.1'; GRANT SELECT, INSERT, UPDATE, CREATE, ALTER ON *.* TO shop@'127.0.0.1'`,
      );
      await old.migrate({ url: old.url.replace('root', 'shop') });
      expect(await old.tables()).toEqual(tables);
    });

    test('lose nothing if two nodes run them without a lock, and finish at the next start', async () => {
      const database = await newDatabase(FIRST_RELEASE_DATABASE);
      const contents = await database.contents();
      await Promise.allSettled([database.migrate(), database.migrate()]);
      await database.migrate();
      expect([await database.tables(), await database.contents()]).toEqual([tables, contents]);
      expect(await database.query('SELECT total FROM seckill_voucher')).toEqual([{ total: 100 }, { total: 1 }]);
    });

    test("keep a buyer's first order under the index if a late node repeats a step on ids that are text", async () => {
      const database = await newDatabase(`${FIRST_RELEASE_DATABASE}
        INSERT INTO voucher_order (id, userId, voucherId) VALUES (9, 9, 1), (10, 9, 1)`);
      await database.migrate();
      // The late node found the conversion unfinished.
      await database.query(`DELETE FROM migrations WHERE timestamp = 1765900000003;
        ALTER TABLE voucher_order MODIFY insertId BIGINT NULL`);
      await expect(database.migrate()).rejects.toThrow("Duplicate key name 'insert_id'");
      expect(await database.query('SELECT id FROM voucher_order WHERE userId = 9 AND guarded')).toEqual([{ id: '9' }]);
    });
  });

  describe('two nodes in Shanghai that start at once on a database of the first release', () => {
    const purchased = { status: 400, message: 'User has already purchased' };
    let database: SaleDatabase;
    let app: TestApp;
    let withoutNets: TestApp;
    let before: unknown[];
    let after: unknown[];

    beforeAll(async () => {
      database = await newDatabase(FIRST_RELEASE_DATABASE);
      before = await database.contents();
      // Setting TZ has no effect inside Jest.
      const options = new Intl.DateTimeFormat('en', { timeZone: 'Asia/Shanghai' }).resolvedOptions();
      const zone = jest.spyOn(Intl.DateTimeFormat.prototype, 'resolvedOptions').mockReturnValue(options);
      const prefix = uniquePrefix();
      [app, withoutNets] = await Promise.all([
        TestApp.start(database.url, prefix, { FLASH_SALE_SAFETY_NETS: 'on' }),
        TestApp.start(database.url, prefix, { FLASH_SALE_SAFETY_NETS: 'off' }),
      ]);
      zone.mockRestore();
      after = await database.contents();
    });

    afterAll(async () => {
      await withoutNets?.close();
      await app?.close();
    });

    const openBooks = (voucherId: number): Promise<unknown> =>
      waitFor(async () => {
        const { body } = await app.get(`/voucher-order/seckill/${voucherId}/books`);
        return body.gate === 'open' && body;
      });

    test('keep every voucher and order', async () => {
      expect(after).toMatchObject([[{ id: 1, stock: 98, begin: '2019-12-31 16:00:00' }, { id: 2 }], before[1]]);
      expect(await openBooks(2)).toMatchObject({ total: 1, stock: -1, orders: 2, gateStock: 0 });
    });

    test('resolve old order ids', async () => {
      expect((await app.post('/orders/1/process')).body).toEqual({
        id: '1',
        userId: 7,
        voucherId: 1,
        status: 'completed',
        reason: null,
        fence: 42,
        createdAt: '2025-06-01T12:00:00.123Z',
      });
      expect((await app.post('/orders/2/process')).body).toMatchObject({ id: '2', status: 'completed' });
      expect((await app.get('/voucher-order/3')).body).toEqual({ orderId: '3', status: 'persisted' });
      expect((await app.post('/payments/callback', { id: 'a', orderId: 3, cents: 1 })).body.orderId).toBe('3');
    });

    test.each(['', '/simple', '/in-process', '/queued'])('refuse an old buyer at /seckill/1%s', async (route) => {
      await openBooks(1);
      expect(await app.buy(1, route, 7)).toMatchObject(purchased);
    });

    test('sell a voucher that was inserted without a total', async () => {
      await database.query(`INSERT INTO seckill_voucher (id, stock, begin, end)
        VALUES (50, 5, UTC_TIMESTAMP() - INTERVAL 1 HOUR, UTC_TIMESTAMP() + INTERVAL 1 HOUR)`);
      expect((await app.buy(50, '', 7)).status).toBe(201);
      expect(await openBooks(50)).toMatchObject({ total: 5, stock: 4 });
      const id = String((await app.buy(50, '/queued', 8)).body.orderId);
      await waitFor(() => app.orders.existsBy({ id }));
      expect((await app.post(`/orders/${id}/process`)).body).toMatchObject({ id, status: 'completed' });
    });

    test('accept an order that has lost a race only with FLASH_SALE_SAFETY_NETS=off', async () => {
      const id = await app.newVoucher({ stock: 2 });
      const stale = await app.vouchers.findOneBy({ id });
      const statuses: number[] = [];
      for (const node of [withoutNets, app, withoutNets, withoutNets]) {
        jest.spyOn(node.vouchers, 'findOneBy').mockResolvedValueOnce(stale);
        jest.spyOn(node.orders, 'existsBy').mockResolvedValueOnce(false);
        statuses.push((await node.buy(id, '', 7)).status);
      }
      expect(statuses).toEqual([201, 400, 201, 201]);
      expect(await app.stockOf(id)).toBe(-1);
    });
  });
});
