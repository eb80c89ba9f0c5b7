import { describe, expect, test } from '@jest/globals';
import { LockService } from 'nestjs-redis-lock';
import { DataSource } from 'typeorm';
import type { Server } from '../../apps/flash-sale/src/outage/outage.exception.js';
import { ServerWatch } from '../../apps/flash-sale/src/outage/server-watch.js';
import type { ServerProcess } from '../../testkit/servers/server-process.mjs';
import { describeWithServers } from '../support/redis.js';
import { waitFor } from '../support/wait-for.js';
import { QueuedSale } from './support/queued-sale.js';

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
  ['PUT /catalogue', BOTH, { items: [] }],
  ['GET /rates', ['Redis']],
];
/** Shorter than the waits for the labels' and the catalogue's locks, and than the drivers' own timeouts. */
const QUICK_MS = 9_000;

describeWithServers('The example app', () => {
  const sale = QueuedSale.use();
  const processOf = (server: Server): ServerProcess => (server === 'Redis' ? sale.redis : sale.mariadb);
  const isDown = (server: Server): boolean => sale.app.app.get(ServerWatch).isDown(server);
  let requests = 0;

  /** Sends a request to every route at once, each as a new user. Returns the routes that fail, with their statuses. */
  async function failures(): Promise<string[]> {
    const url = await sale.app.app.getUrl();
    const lines = ROUTES.map(async ([route, , json = {}]) => {
      const [method, path] = route.split(' ');
      const id = String(++requests);
      const headers = { 'content-type': 'application/json', 'x-user-id': id };
      const body = method === 'GET' ? undefined : JSON.stringify(json).replace('ID', id);
      const response = await fetch(`${url}${path}`, { method, headers, body, signal: AbortSignal.timeout(QUICK_MS) });
      await response.text();
      return response.status >= 500 ? [`${route} ${response.status}`] : [];
    });
    return (await Promise.all(lines)).flat();
  }

  const recovered = (): Promise<unknown> => waitFor(async () => (await failures()).length === 0);

  describe.each(BOTH)('without %s', (server) => {
    test.each(['frozen', 'killed'])('(%s) soon responds with 503 on the routes that need it', async (fault) => {
      await sale.newVoucher({ stock: 10_000 });
      await recovered();
      const expected = ROUTES.filter(([, needs]) => needs.includes(server)).map(([route]) => `${route} 503`);
      if (fault === 'frozen') processOf(server).pause();
      else await processOf(server).kill();
      try {
        expect(await failures()).toEqual(expected);
        await waitFor(() => isDown(server));
        expect(await failures()).toEqual(expected);
        const headers = { 'sec-fetch-site': 'same-origin' };
        expect(await sale.app.post('/report', undefined, headers)).toMatchObject({ status: 503 });
      } finally {
        if (fault === 'frozen') processOf(server).resume();
        else await processOf(server).start();
      }
      await recovered();
    });
  });

  test.each(['', '/interceptor'])(
    'says that the outcome is unknown if the database freezes during seckill/:voucherId%s, and keeps the lock',
    async (suffix) => {
      const voucherId = await sale.newVoucher();
      sale.mariadb.pause();
      try {
        expect(await sale.app.buy(voucherId, suffix, 7)).toMatchObject({
          status: 503,
          body: { error: 'OUTCOME_UNKNOWN' },
        });
        expect((await sale.other.app.get(LockService).inspect(`order:7:${voucherId}`)).holders).toHaveLength(1);
        expect(await sale.app.buy(voucherId, suffix, 8)).toMatchObject({
          status: 503,
          message: "The database doesn't answer, and nothing was changed. Try again later",
        });
        // Only the database knows why a voucher has no gate.
        expect(await sale.buy(99, 8)).toMatchObject({ status: 503 });
      } finally {
        sale.mariadb.resume();
      }
      await waitFor(async () => (await sale.other.buy(voucherId, suffix, 7)).message === 'User has already purchased');
      await recovered();
      expect(await sale.app.orders.findBy({ voucherId })).toMatchObject([{ userId: 7 }]);
    },
  );

  test('says that the outcome is unknown if Redis freezes during a queued order, and finds the order later', async () => {
    const voucherId = await sale.newVoucher();
    sale.redis.pause();
    const response = await sale.buy(voucherId, 7).finally(() => sale.redis.resume());
    expect(response).toMatchObject({ status: 503, body: { error: 'OUTCOME_UNKNOWN' } });
    expect(await sale.buy(voucherId, 7)).toMatchObject({ status: 400, body: { orderId: expect.any(String) } });
  });

  test("waits for slow orders, even if they occupy all of a node's connections", async () => {
    await recovered();
    const voucherId = await sale.newVoucher({ stock: 20 });
    const responses = await sale.other.app.get(DataSource).transaction(async (tx) => {
      await tx.query('SELECT * FROM seckill_voucher WHERE id = ? FOR UPDATE', [voucherId]);
      const orders = Array.from({ length: 20 }, (_, user) => sale.app.buy(voucherId, '', user + 1));
      // Longer than a node takes to notice an outage.
      await tx.query('DO SLEEP(5)');
      return orders;
    });
    expect(new Set((await Promise.all(responses)).map(({ status }) => status))).toEqual(new Set([201]));
  });
});
