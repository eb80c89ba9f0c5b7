import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { Redis } from 'ioredis';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { createLockClient } from 'nestjs-redis-lock';
import { Cleanup } from '../../testkit/cleanup.ts';
import { startMariadb, startRedis } from '../../testkit/servers/index.ts';
import { describeWithServers, newRedis, LONG_COMMAND_TIMEOUT } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { today, type Checkout } from './support/checkout.js';
import { describeLastRelease } from './support/last-release.js';
import { SaleNode } from './support/sale-node.js';

const STOCK = 100;
const START_TIMEOUT_MS = 300_000;
const BUYERS = [1, 2, 2 ** 31 - 1];
const CATALOGUE = { items: [{ id: 1, name: '茶 🍵', cents: 450 }] };
const PAYMENT = { id: 'p1', orderId: '1', cents: 450 };
const PURCHASED = { status: 400, body: { message: 'User has already purchased' } };

/** A node reads a task's separate history only until the task has a record, so only the first node does. */
const READ_ONCE = /^flash-sale:lock:\{scheduler:.+:runs\}$/;

/** The app's part of a key or channel: without ids and times, and without what the library or BullMQ append. */
function patternOf(name: string): string {
  return name
    .replace(/^(.*?:lock:(\{.*\})?|.*?\{sale\}:orders:).*/, '$1')
    .replace(/:\d{4}-[\d-]+T[\d:.]+Z/, '')
    .replace(/:[\da-f-]*\d[\da-f-]*/g, ':<id>');
}

describeWithServers("Today's example app beside", () => {
  describeLastRelease((release) => {
    const cleanup = new Cleanup();
    const usedNames = new Set<string>();
    const oldRows = new Map<string, RowDataPacket[]>();
    let start: (checkout: Checkout) => Promise<SaleNode>;
    let database: Connection;
    let redis: Redis;
    let old: SaleNode;
    let now: SaleNode;
    let oldOrders: string[];
    let oldNames: string[];

    const rows = async (sql: string): Promise<RowDataPacket[]> => (await database.query<RowDataPacket[]>(sql))[0];
    const persisted = (node: SaleNode, id: unknown): Promise<boolean> =>
      waitFor(async () => (await node.send('GET', `/voucher-order/${String(id)}`)).body.status === 'persisted');

    async function addVoucher(id: number, node: SaleNode): Promise<void> {
      const voucher = {
        id,
        stock: STOCK,
        begin: '2020-01-02 03:04:05',
        end: '2100-01-01',
        total: STOCK,
      };
      await database.query('INSERT INTO seckill_voucher SET ?', voucher);
      await waitFor(async () => (await node.send('GET', `/voucher-order/seckill/${id}/books`)).body.gate === 'open');
    }

    /** Uses every route that stores something, and returns the ids of the orders. */
    async function trade(node: SaleNode, voucher: number): Promise<string[]> {
      await addVoucher(voucher, node);
      const orders: string[] = [];
      for (const user of BUYERS) orders.push(String((await node.buy(user, voucher)).body.orderId));
      await redis.set(`flash-sale:product:${voucher}`, 10);
      const responses = [
        await node.send('POST', `/orders/${orders[0]}/process`),
        await node.send('POST', `/stock/${voucher}/deduct`, { quantity: 3 }),
      ];
      orders.push(String((await node.buy(3, voucher, '/queued')).body.orderId));
      await persisted(node, orders.at(-1));
      responses.push(
        await node.send('PUT', '/catalogue', CATALOGUE),
        await node.send('POST', '/payments/callback', PAYMENT),
        await node.send('POST', '/labels/1'),
      );
      for (const path of ['/rates', '/report'])
        await waitFor(async () => (await node.send('GET', path)).status === 200);
      expect(responses.filter(({ status }) => status >= 300)).toEqual([]);
      return orders;
    }

    beforeAll(async () => {
      const [server, mariadb] = await Promise.all([startRedis(), startMariadb()]);
      cleanup.add(() => Promise.all([server.stop(), mariadb.stop()]));
      database = await createConnection(mariadb.url);
      cleanup.add(() => database.end());
      redis = newRedis(server.url);
      cleanup.add(() => redis.disconnect());
      await redis.ping();
      const monitor = await redis.monitor();
      cleanup.add(() => monitor.disconnect());
      monitor.on('monitor', (_, args: string[]) => {
        for (const name of args) if (/^\{?flash-sale:/.test(name)) usedNames.add(patternOf(name));
      });
      start = (checkout) => {
        const node = new SaleNode(checkout, { REDIS_URL: server.url, DATABASE_URL: mariadb.url });
        cleanup.add(() => node.stop());
        return node.listening();
      };

      old = await start(release);
      oldOrders = await trade(old, 1);
      oldNames = [...usedNames];
      for (const table of (await rows('SHOW TABLES')).flatMap((row) => Object.values<string>(row))) {
        oldRows.set(table, await rows(`SELECT * FROM ${table}`));
      }
      now = await start(today);
    }, START_TIMEOUT_MS);

    afterAll(() => cleanup.run());

    test('keeps every column of every row', async () => {
      expect(oldRows.get('voucher_order')).toHaveLength(oldOrders.length);
      for (const [table, before] of oldRows) {
        expect(await rows(`SELECT * FROM ${table}`)).toEqual(
          expect.arrayContaining(before.map((row) => expect.objectContaining(row))),
        );
      }
      const { body } = await now.send('GET', '/voucher-order/seckill/1/books');
      expect(body).toMatchObject({ total: STOCK, stock: STOCK - oldOrders.length, orders: oldOrders.length });
    });

    test('finds and processes orders by their old ids', async () => {
      for (const id of oldOrders) {
        expect((await now.send('GET', `/voucher-order/${id}`)).body.status).toBe('persisted');
        expect(await now.send('POST', `/orders/${id}/process`)).toMatchObject({
          status: 200,
          body: { status: 'completed' },
        });
      }
    });

    test('refuses an old buyer', async () => {
      for (const route of ['', '/simple', '/in-process']) {
        for (const user of BUYERS) expect(await now.buy(user, 1, route)).toMatchObject(PURCHASED);
      }
      await waitFor(async () => (await now.send('GET', '/voucher-order/seckill/1/books')).body.gate === 'open');
      expect(await now.buy(3, 1, '/queued')).toMatchObject(PURCHASED);
    });

    test('deducts from the same stock', async () => {
      expect((await now.send('POST', '/stock/1/deduct', { quantity: 2 })).body).toEqual({ stock: 5 });
      expect((await old.send('POST', '/stock/1/deduct', { quantity: 1 })).body).toEqual({ stock: 4 });
    });

    test("doesn't overwrite stock that the release has written under a later token", async () => {
      await redis.set('flash-sale:product:99', 10);
      await old.send('POST', '/stock/99/deduct', { quantity: 1 });
      for (const fence of await redis.keys('*product:99*fence')) await redis.incrby(fence, 3_600_000_000);
      expect((await now.send('POST', '/stock/99/deduct', { quantity: 1 })).status).toBe(409);
      expect(await redis.get('flash-sale:product:99')).toBe('9');
    });

    test("keeps selling together with the release, and each processes the other's orders", async () => {
      await addVoucher(2, now);
      for (const [user, seller, other] of [
        [1, old, now],
        [2, now, old],
      ] as const) {
        const { status, body } = await seller.buy(user, 2);
        expect(status).toBe(201);
        expect(await other.buy(user, 2)).toMatchObject(PURCHASED);
        expect((await other.send('POST', `/orders/${String(body.orderId)}/process`)).body).toMatchObject({
          userId: user,
          voucherId: 2,
          status: 'completed',
        });
      }
    });

    test.each<[string, number]>([
      ['', 3],
      ['/queued', 4],
    ])('creates one order per user when clicks on seckill/:id%s reach both versions', async (route, voucher) => {
      await addVoucher(voucher, now);
      const users = Array.from({ length: 20 }, (_, index) => index + 1);
      for (const user of users) {
        const responses = await Promise.all([old, now, now, old].map((node) => node.buy(user, voucher, route)));
        const accepted = responses.filter(({ status }) => status < 300);
        expect(accepted).toHaveLength(1);
        expect(responses.filter(({ status }) => status >= 500)).toEqual([]);
        await persisted(now, accepted[0]?.body.orderId);
      }
      const orders = await rows(`SELECT userId FROM voucher_order WHERE voucherId = ${voucher} ORDER BY userId`);
      expect(orders.map(({ userId }) => Number(userId))).toEqual(users);
      expect((await now.send('GET', `/voucher-order/seckill/${voucher}/books`)).body.stock).toBe(STOCK - users.length);
      // The lock did that, not the unique index behind it.
      for (const node of [old, now]) expect((await node.send('GET', '/stats')).body.indexHits).toBe(0);
    });

    test('reads the catalogue, and replays a payment', async () => {
      expect((await now.send('GET', '/catalogue')).body).toEqual(CATALOGUE);
      expect(await now.send('POST', '/payments/callback', PAYMENT)).toEqual(
        await old.send('POST', '/payments/callback', PAYMENT),
      );
    });

    test(
      "persists the release's reservations after it stops, and uses the same Redis keys and channels",
      async () => {
        await now.stop();
        // While the lock of this buyer is taken, the old worker can't persist the order.
        const locks = createLockClient({
          connection: redis,
          prefix: 'flash-sale:lock',
          commandTimeout: LONG_COMMAND_TIMEOUT,
          logger: { warn: () => {} },
        });
        cleanup.add(() => locks.close());
        const reserved = await locks.run('order:4:1', async () => {
          const response = await old.buy(4, 1, '/queued');
          await old.stop();
          return response;
        });
        expect(reserved.status).toBe(202);
        usedNames.clear();
        now = await start(today);
        await persisted(now, reserved.body.orderId);
        await trade(now, 5);
        const unused = (): string[] => oldNames.filter((name) => !usedNames.has(name) && !READ_ONCE.test(name));
        await Promise.allSettled([waitFor(() => unused().length === 0)]);
        expect(oldNames).toContain('flash-sale:{sale}:gate:<id>');
        expect(unused()).toEqual([]);
      },
      START_TIMEOUT_MS,
    );
  });
});
