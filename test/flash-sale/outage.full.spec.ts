import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, jest, test } from '@jest/globals';
import { Redis } from 'ioredis';
import { LockService } from 'nestjs-redis-lock';
import { filter, firstValueFrom, take, toArray } from 'rxjs';
import { DataSource } from 'typeorm';
import { AppConfig } from '../../apps/flash-sale/src/config/app-config.js';
import { introduction } from '../../apps/flash-sale/src/openapi/openapi.js';
import { LiveSale } from '../../apps/flash-sale/src/page/live-sale.js';
import { BooksService } from '../../apps/flash-sale/src/queued/books.service.js';
import type { TestResponse } from '../../apps/flash-sale/test/test-app.js';
import type { ServerProcess } from '../../testkit/servers/server-process.ts';
import { describeWithServers } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { QueuedSale } from './support/queued-sale.js';

type Server = 'Redis' | 'The database';

const BOTH: Server[] = ['Redis', 'The database'];
/** Each route with the servers that it needs, and its body. */
const ROUTES: [route: string, needs: Server[], body?: object][] = [
  ['POST /voucher-order/seckill/1', BOTH],
  ['POST /voucher-order/seckill/1/interceptor', BOTH],
  ['POST /voucher-order/seckill/1/simple', BOTH],
  ['POST /voucher-order/seckill/1/in-process', ['The database']],
  ['POST /voucher-order/seckill/1/queued', ['Redis']],
  ['GET /voucher-order/seckill/1/books', BOTH],
  ['GET /voucher-order/1', BOTH],
  ['POST /orders/1/process', BOTH],
  ['POST /stock/1/deduct', ['Redis'], { quantity: 1 }],
  ['GET /report', ['Redis']],
  ['POST /payments/callback', BOTH, { id: 'ID', orderId: '1', cents: 1 }],
  ['POST /labels/1', ['Redis']],
  ['GET /catalogue', BOTH],
  // Without Redis, it tries for the 30 s that it may wait for its lock.
  ['PUT /catalogue', ['The database'], { items: [] }],
  ['GET /rates', ['Redis']],
];
/** Shorter than the drivers' own timeouts. */
const READ_MS = 9_000;
/** Longer than the 10 s that a label may wait for its permit. */
const WRITE_MS = 20_000;
/** Longer than the time limit of a read. */
const STALL_MS = 3_500;

describeWithServers('The example app', () => {
  const sale = QueuedSale.use();
  const processOf = (server: Server): ServerProcess => (server === 'Redis' ? sale.redis : sale.mariadb);
  let requests = 0;

  /**
   * Sends a request to these routes at once, each as a new user. Returns the routes that fail, with their statuses, and
   * with their errors if `/api` doesn't explain those.
   */
  async function failures(routes = ROUTES): Promise<string[]> {
    const url = await sale.app.app.getUrl();
    const lines = routes.map(async ([route, , json = {}]) => {
      const [method, path] = route.split(' ');
      const id = String(++requests);
      const headers = { 'content-type': 'application/json', 'x-user-id': id };
      const body = method === 'GET' ? undefined : JSON.stringify(json).replace('ID', id);
      const signal = AbortSignal.timeout(method === 'GET' ? READ_MS : WRITE_MS);
      const response = await fetch(`${url}${path}`, { method, headers, body, signal });
      const text = await response.text();
      if (response.status < 500) return [];
      const { error } = JSON.parse(text) as { error?: string };
      const isExplained = introduction(sale.app.app.get(AppConfig)).includes(`\`${error}\``);
      return [`${route} ${response.status}${isExplained ? '' : ` ${error}`}`];
    });
    return (await Promise.all(lines)).flat();
  }

  const recovered = (): Promise<unknown> => waitFor(async () => (await failures()).length === 0);

  describe.each(BOTH)('without %s', (server) => {
    const routes = ROUTES.filter(([, needs]) => needs.includes(server));
    const all503 = (some: typeof ROUTES): string[] => some.map(([route]) => `${route} 503`);

    test('(killed) responds with 503 on the routes that need it', async () => {
      await sale.newVoucher({ stock: 10_000 });
      await recovered();
      await processOf(server).kill();
      try {
        expect(await failures(server === 'Redis' ? routes : ROUTES)).toEqual(all503(routes));
        const headers = { 'sec-fetch-site': 'same-origin' };
        // A scheduled run that is in progress makes it a 409.
        await waitFor(async () => (await sale.app.post('/report', undefined, headers)).status === 503);
      } finally {
        await processOf(server).start();
      }
      await recovered();
    });

    test('(frozen) soon responds with 503 to the reads that need it', async () => {
      const reads = routes.filter(([route]) => route.startsWith('GET'));
      processOf(server).pause();
      expect(await failures(reads).finally(() => processOf(server).resume())).toEqual(all503(reads));
      await recovered();
    });
  });

  test.each(['killed', 'frozen'])(
    'says that a request without its lock has done nothing while Redis is %s',
    async (fault) => {
      const voucherId = await sale.newVoucher();
      await sale.app.redis.set('sale:product:8', 10);
      const send = (): Promise<TestResponse[]> =>
        Promise.all([
          ...['', '/interceptor', '/simple'].map((suffix, index) => sale.app.buy(voucherId, suffix, index + 1)),
          sale.app.post('/stock/8/deduct', { quantity: 1 }),
          sale.app.post('/payments/callback', { id: fault, orderId: '1', cents: 1 }),
          sale.app.post('/labels/1'),
        ]);
      await (fault === 'killed' ? sale.redis.kill() : sale.redis.pause());
      const responses = await send().finally(() => (fault === 'killed' ? sale.redis.start() : sale.redis.resume()));
      expect(responses.map(({ status, body }) => [status, body.error])).toEqual(
        responses.map(() => [503, 'LOCK_UNAVAILABLE']),
      );
      await recovered();
      expect((await send()).map(({ status }) => status)).toEqual([201, 201, 201, 200, 200, 201]);
      expect([await sale.app.stockOf(voucherId), await sale.app.redis.get('sale:product:8')]).toEqual([7, '9']);
    },
  );

  test('waits for a stock deduction that Redis stalls, so that no client repeats it', async () => {
    await sale.app.redis.set('sale:product:7', 10);
    // Blocks only the app's connection, so that the deduction gets its lock even on a slow machine.
    const stall = sale.app.app.get(Redis).blpop('nothing', STALL_MS / 1_000);
    const deduction = sale.app.post('/stock/7/deduct', { quantity: 1 });
    await stall;
    expect(await deduction).toMatchObject({ status: 200, body: { stock: 9 } });
    expect(await sale.app.redis.get('sale:product:7')).toBe('9');
  });

  test.each(['', '/interceptor'])(
    'keeps the lock and waits if the database freezes during seckill/:voucherId%s',
    async (suffix) => {
      const voucherId = await sale.newVoucher();
      const holders = async (): Promise<number> =>
        (await sale.other.app.get(LockService).inspect(`order:7:${voucherId}`)).holders.length;
      sale.mariadb.pause();
      const order = sale.app.buy(voucherId, suffix, 7);
      try {
        await waitFor(holders);
        // Only the database knows why a voucher has no gate, so this takes the whole time limit of a read.
        expect(await sale.buy(99, 8)).toMatchObject({ status: 503 });
        expect(await holders()).toBe(1);
      } finally {
        sale.mariadb.resume();
      }
      expect(await order).toMatchObject({ status: 201 });
      await recovered();
    },
  );

  test('repeats the result of a payment without the database, and says that a new one is unknown', async () => {
    const payment = { id: 'repeated', orderId: '1', cents: 100 };
    const { body } = await sale.app.post('/payments/callback', payment);
    await sale.mariadb.kill();
    try {
      await sleep(STALL_MS);
      expect(await sale.other.post('/payments/callback', payment)).toMatchObject({ status: 200, body });
      expect(await sale.app.post('/payments/callback', { ...payment, id: 'new' })).toMatchObject({
        status: 503,
        body: { error: 'OUTCOME_UNKNOWN' },
      });
    } finally {
      await sale.mariadb.start();
    }
    await recovered();
  });

  test('says that the outcome is unknown if Redis freezes during a queued order, and finds the order later', async () => {
    const voucherId = await sale.newVoucher();
    sale.redis.pause();
    const response = await sale.buy(voucherId, 7).finally(() => sale.redis.resume());
    expect(response).toMatchObject({ status: 503, body: { error: 'OUTCOME_UNKNOWN' } });
    expect(await sale.buy(voucherId, 7)).toMatchObject({ status: 400, body: { orderId: expect.any(String) } });
  });

  /** Locks a table during `work`, which can count the queries that wait for it and contain some text. */
  async function whileLocked<T>(
    table: string,
    work: (countBlocked: (text: string) => Promise<number>) => Promise<T>,
  ): Promise<T> {
    const runner = sale.other.app.get(DataSource).createQueryRunner();
    await runner.query(`LOCK TABLES ${table} WRITE`);
    const blocked =
      "SELECT id FROM information_schema.processlist WHERE state LIKE 'Waiting for table%' AND INSTR(info, ?)";
    try {
      return await work(async (text) => (await runner.manager.query<unknown[]>(blocked, [text])).length);
    } finally {
      await runner.query('UNLOCK TABLES');
      await runner.release();
    }
  }

  test('keeps one query for the page while the orders are locked, and goes on reporting', async () => {
    await sale.newVoucher();
    const reports = sale.app.app.get(LiveSale).events.pipe(filter(({ type }) => type === 'sale'));
    await whileLocked('voucher_order', async (countBlocked) => {
      const away = { data: { away: ['The database'] } };
      expect(await firstValueFrom(reports.pipe(take(2), toArray()))).toMatchObject([away, away]);
      expect(await countBlocked('COUNT(buyerId) FROM')).toBe(1);
    });
    expect(await firstValueFrom(reports)).toMatchObject({ data: { books: { stock: 10 } } });
  });

  test("doesn't make the page's next viewer wait for a query that hangs", async () => {
    await sale.newVoucher();
    const reports = sale.app.app.get(LiveSale).events.pipe(filter(({ type }) => type === 'sale'));
    jest.spyOn(sale.app.app.get(BooksService), 'queryNewest').mockReturnValueOnce(new Promise(() => undefined));
    expect(await firstValueFrom(reports)).toMatchObject({ data: { away: ['The database'] } });
    expect(await firstValueFrom(reports)).toMatchObject({ data: { books: { stock: 10 } } });
  });

  test('keeps one query for closed gates while the vouchers are locked', async () => {
    await whileLocked('seckill_voucher', async (countBlocked) => {
      for (const user of [1, 2]) expect(await sale.buy(987_654, user)).toMatchObject({ status: 503 });
      expect(await countBlocked('987654')).toBe(1);
    });
    await waitFor(async () => (await sale.buy(987_654, 1)).status === 404);
  });

  test("keeps an order's stream open for longer than the time limit of a read", async () => {
    const { orderId } = (await sale.buy(await sale.newVoucher(), 7)).body;
    await sale.settled(orderId);
    const { stream } = await whileLocked('voucher_order', async (countBlocked) => {
      const events = sale.follow(orderId);
      await waitFor(() => countBlocked(String(orderId)));
      // Starts after the stream's query, so a time limit would have ended the stream first.
      expect(await sale.app.get(`/voucher-order/${String(orderId)}`)).toMatchObject({ status: 503 });
      return { stream: events };
    });
    expect(await stream).toContain('"status":"persisted"');
  });

  test("waits for slow orders, even if they occupy all of a node's connections", async () => {
    await recovered();
    const voucherId = await sale.newVoucher({ stock: 20 });
    const responses = await sale.other.app.get(DataSource).transaction(async (tx) => {
      await tx.query('SELECT * FROM seckill_voucher WHERE id = ? FOR UPDATE', [voucherId]);
      const orders = Array.from({ length: 20 }, (_, user) => sale.app.buy(voucherId, '', user + 1));
      // Longer than the time limit of a read.
      await tx.query('DO SLEEP(5)');
      return orders;
    });
    expect(new Set((await Promise.all(responses)).map(({ status }) => status))).toEqual(new Set([201]));
  });
});
