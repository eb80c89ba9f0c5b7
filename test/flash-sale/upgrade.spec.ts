import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { TestApp } from '../../apps/flash-sale/test/test-app.js';
import { describeWithMariadbServer, uniquePrefix } from '../support/redis.js';
import { waitFor } from '../support/wait-for.js';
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

    test('resume after an interruption at every write, while an old node keeps selling', async () => {
      const database = await newDatabase(FIRST_RELEASE_DATABASE);
      const reached = new Set<string>();
      const beforeQuery = (sql: string, parameters?: unknown[]): void => {
        // The order counter's value differs on each attempt.
        const statement = sql + (sql.startsWith('INSERT IGNORE') ? '' : JSON.stringify(parameters));
        if (/^\s*(SELECT|SHOW|UNLOCK)/.test(sql) || reached.has(statement)) return;
        reached.add(statement);
        throw new Error('interrupted');
      };
      const sold: { id: string; userId: number }[] = [];
      for (let userId = 100; ; userId++) {
        const error = await database.migrate({ beforeQuery }).catch((thrown: unknown) => thrown);
        if (!error) break;
        expect(error).toMatchObject({ message: expect.stringContaining('interrupted') });
        sold.push({ id: String(await database.buyAsOldNode(userId)), userId });
      }
      expect(sold.length).toBeGreaterThan(20);
      expect(await database.query('SELECT id, userId FROM voucher_order WHERE userId >= 100 ORDER BY userId')).toEqual(
        sold,
      );
      expect(await database.query('SELECT total FROM seckill_voucher')).toEqual([{ total: 100 }, { total: 1 }]);
      expect(await database.tables()).toEqual(tables);
      await expect(database.buyAsOldNode(7)).rejects.toMatchObject({ code: 'ER_DUP_ENTRY' });
    });

    test('report a foreign key to the orders before they change any table', async () => {
      const database = await newDatabase(`${FIRST_RELEASE_DATABASE}
        CREATE TABLE shipment (orderId INT, FOREIGN KEY (orderId) REFERENCES voucher_order (id))`);
      const before = await database.tables();
      await expect(database.migrate()).rejects.toThrow('drop the foreign keys on shipment.orderId');
      expect(await database.tables()).toMatchObject(before);
    });

    test('report the privileges that a database of the first release needs before they change it, and need none for other databases', async () => {
      const [old, empty] = [await newDatabase(FIRST_RELEASE_DATABASE), await newDatabase()];
      await old.query(
        `CREATE USER shop@'127.0.0.1'; GRANT SELECT, INSERT, UPDATE, CREATE, ALTER ON *.* TO shop@'127.0.0.1'`,
      );
      const before = await old.tables();
      await expect(old.migrate({ url: old.url.replace('root', 'shop') })).rejects.toThrow('Grant TRIGGER');
      expect(await old.tables()).toMatchObject(before);
      await empty.migrate({ url: empty.url.replace('root', 'shop') });
      expect(await empty.tables()).toEqual(tables);
    });
  });

  test('ORDER_IDS=number numbers the orders of a new database', async () => {
    const app = await TestApp.start((await newDatabase()).url, undefined, { ORDER_IDS: 'number' });
    try {
      expect((await app.buy(await app.newVoucher(), '', 7)).body).toEqual({ orderId: 1, status: 'success' });
    } finally {
      await app.close();
    }
  });

  describe('two nodes in Shanghai that start at once on a database of the first release', () => {
    const purchased = { status: 400, message: 'User has already purchased' };
    let database: SaleDatabase;
    let app: TestApp;
    let withoutNets: TestApp;
    let before: unknown;
    let after: unknown;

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
      expect(after).toEqual(before);
      expect(await openBooks(2)).toMatchObject({ total: 1, stock: -1, orders: 2, gateStock: 0 });
    });

    test('resolve old order ids', async () => {
      expect((await app.post('/orders/1/process')).body).toEqual({
        id: 1,
        userId: 7,
        voucherId: 1,
        status: 'completed',
        reason: null,
        fence: 42,
        createdAt: '2025-06-01T12:00:00.123Z',
      });
      expect((await app.post('/orders/2/process')).body).toMatchObject({ id: 2, status: 'completed' });
      expect((await app.get('/voucher-order/3')).body).toEqual({ orderId: '3', status: 'persisted' });
      expect((await app.post('/payments/callback', { id: 'a', orderId: 3, cents: 1 })).body.orderId).toBe('3');
      expect((await app.post('/orders/abc/process')).message).toBe('id must be a positive integer');
    });

    test.each(['', '/simple', '/in-process', '/queued'])('refuse an old buyer at /seckill/1%s', async (route) => {
      await openBooks(1);
      expect(await app.buy(1, route, 7)).toMatchObject(purchased);
    });

    test('share one sequence of order numbers with old nodes', async () => {
      expect((await app.buy(1, '', 20)).body.orderId).toBe(10);
      expect(await database.buyAsOldNode(21)).toBe(11);
      expect((await app.buy(1, '', 22)).body.orderId).toBe(12);
    });

    test('continue numbering after imported orders', async () => {
      await database.query('INSERT INTO voucher_order (id, userId, voucherId) VALUES (500, 23, 1), (NULL, 24, 1)');
      expect((await app.buy(1, '', 25)).body.orderId).toBe(502);
    });

    test('sell a voucher that was inserted in local time and without a total', async () => {
      await database.query(`INSERT INTO seckill_voucher (id, stock, begin, end)
        VALUES (50, 5, NOW() - INTERVAL 1 HOUR, NOW() + INTERVAL 1 HOUR)`);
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

    const json = { 'content-type': 'application/json' };
    const one = '{"quantity":1}';
    const utf16 = { 'content-type': 'application/json; charset=utf-16' };
    const encoded = (encoding: string): Record<string, string> => ({ ...json, 'content-encoding': encoding });

    test.each<[string, number, string, RequestInit]>([
      ['a trailing slash', 200, '/orders/1/process/', {}],
      ['capital letters', 200, '/Orders/1/PROCESS', {}],
      ['JSON with no body', 201, '/voucher-order/seckill/1', { headers: { ...json, 'x-user-id': '30' } }],
      ['JSON with no body where one is needed', 400, '/stock/1/deduct', { headers: json }],
      ['a multipart form', 200, '/orders/1/process', { body: new FormData() }],
      ['a malformed content type', 200, '/orders/1/process', { headers: { 'content-type': 'json' } }],
      ['a body with no content type', 200, '/orders/1/process', { body: Buffer.from(one) }],
      ['malformed JSON', 400, '/orders/1/process', { headers: json, body: '{' }],
      ['a very long id', 400, `/orders/${'9'.repeat(200)}/process`, {}],
      ['gzip', 200, '/stock/1/deduct', { headers: encoded('gzip'), body: gzipSync(one) }],
      ['deflate', 200, '/stock/1/deduct', { headers: encoded('deflate'), body: deflateSync(one) }],
      ['Brotli', 200, '/stock/1/deduct', { headers: encoded('br'), body: brotliCompressSync(one) }],
      ['gzip over the limit', 400, '/stock/1/deduct', { headers: encoded('gzip'), body: gzipSync(one.padEnd(2e6)) }],
      ['UTF-16LE', 200, '/stock/1/deduct', { headers: utf16, body: Buffer.from(one, 'utf16le') }],
      ['UTF-16BE', 200, '/stock/1/deduct', { headers: utf16, body: Buffer.from(one, 'utf16le').swap16() }],
    ])('respond to %s with %d', async (_name, status, path, request) => {
      await app.redis.set(`${app.prefix}:product:1`, 1);
      const response = await fetch((await app.app.getUrl()) + path, { method: 'POST', ...request });
      const { error } = (await response.json()) as { error?: string };
      expect([response.status, error]).toEqual([status, status === 400 ? 'Bad Request' : undefined]);
    });
  });
});
