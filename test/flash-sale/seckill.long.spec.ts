import { once } from 'node:events';
import { request, type Server, type ServerResponse } from 'node:http';
import { afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { LockService } from 'nestjs-redis-lock';
import { StatsService } from '../../apps/flash-sale/src/demo/stats.service.js';
import { NodeReporter } from '../../apps/flash-sale/src/page/node-reporter.js';
import type { NodeReport } from '../../apps/flash-sale/src/page/reports.js';
import { SaleRedis } from '../../apps/flash-sale/src/queued/sale-redis.js';
import type { TestApp } from '../../apps/flash-sale/test/test-app.js';
import { describeWithMariadb } from '../support/servers/redis.js';
import { deferred, waitFor } from '../support/time/wait-for.js';
import { useNodes } from './support/use-nodes.js';

const routes = ['', '/interceptor', '/simple', '/in-process'];

/** Whether a click gets its turn within the route's `wait` depends on the machine, so it retries, as a 429 asks. */
const buyPatiently = async (app: TestApp, voucherId: number, route: string) =>
  waitFor(async () => {
    const response = await app.buy(voucherId, route, 7);
    return response.status !== 429 && response;
  });

describeWithMariadb('the flash sale', () => {
  const { node } = useNodes(2);
  let app: TestApp;
  beforeAll(() => void (app = node(0)));
  afterEach(() => void jest.restoreAllMocks());

  describe.each([...routes, '/queued'])('POST /voucher-order/seckill/:voucherId%s responds with 400', (route) => {
    test.each([undefined, 'abc', '07', '1.5', '1e3', '0', '-1', '9007199254740993'])(
      'for the user id %s',
      async (user) => {
        const message = 'x-user-id must be a positive integer. Send this header, or click Authorize at /api';
        expect(await app.buy(1, route, user)).toMatchObject({ status: 400, message });
      },
    );

    test.each(['abc', '07', '0'])('for the voucher id %s', async (voucherId) => {
      const message = 'voucherId must be a positive integer';
      expect(await app.buy(voucherId, route, 7)).toMatchObject({ status: 400, message });
    });
  });

  describe.each(routes)('POST /voucher-order/seckill/:voucherId%s', (route) => {
    test('gives a user one order, and refuses a second', async () => {
      const voucherId = await app.newVoucher();
      const { status, body } = await app.buy(voucherId, route, 7);
      expect({ status, body }).toEqual({ status: 201, body: { orderId: expect.any(String), status: 'success' } });
      expect(await app.buy(voucherId, route, 7)).toMatchObject({ status: 400, message: 'User has already purchased' });
      expect(await app.orders.findBy({ voucherId })).toMatchObject([
        { id: body.orderId, userId: 7, status: 'pending' },
      ]);
      expect(await app.stockOf(voucherId)).toBe(9);
    });

    test('creates one order for 20 concurrent clicks of a user', async () => {
      const voucherId = await app.newVoucher();
      const click = async () => buyPatiently(app, voucherId, route);
      const responses = await Promise.all(Array.from({ length: 20 }, click));
      expect(responses.filter(({ status }) => status === 201)).toHaveLength(1);
      expect(responses.filter(({ message }) => message === 'User has already purchased')).toHaveLength(19);
      expect(app.app.get(StatsService).indexHits).toBe(0);
    });

    test('creates 5 orders for 20 users and a stock of 5', async () => {
      const voucherId = await app.newVoucher({ stock: 5 });
      const responses = await Promise.all(Array.from({ length: 20 }, (_, user) => app.buy(voucherId, route, user + 1)));
      expect(responses.filter(({ status }) => status === 201)).toHaveLength(5);
      expect(responses.filter(({ status, message }) => status === 400 && message === 'Out of stock')).toHaveLength(15);
      expect(await app.stockOf(voucherId)).toBe(0);
    });

    test('sells nothing before or after the sale, or for an unknown voucher', async () => {
      const early = await app.newVoucher({ begin: 1, end: 2 });
      const late = await app.newVoucher({ begin: -2, end: -1 });
      expect(await app.buy(early, route, 7)).toMatchObject({ status: 400, message: 'The sale has not begun' });
      expect(await app.buy(late, route, 7)).toMatchObject({ status: 400, message: 'The sale is over' });
      expect(await app.buy(99_999, route, 7)).toMatchObject({ status: 404, message: 'No such voucher' });
    });
  });

  const waitersFor = async (voucherId: number) =>
    (await app.app.get(LockService).inspect(`order:7:${voucherId}`)).waiting;

  test.each([
    ['', '/interceptor'],
    ['/interceptor', ''],
  ])('lets :voucherId%s exclude :voucherId%s on another node, without the unique index', async (first, second) => {
    const voucherId = await app.newVoucher();
    const [checked, resumed] = [deferred(), deferred()];
    jest.spyOn(app.orders, 'existsBy').mockImplementationOnce(async () => {
      checked.resolve();
      await resumed.promise;
      return false;
    });
    const indexHits = () => [app, node(1)].map((each) => each.app.get(StatsService).indexHits);
    const hitsBefore = indexHits();
    const winner = app.buy(voucherId, first, 7);
    await checked.promise;
    let hasEnded = false;
    const loser = buyPatiently(node(1), voucherId, second).finally(() => (hasEnded = true));
    await waitFor(async () => hasEnded || waitersFor(voucherId)).finally(resumed.resolve);
    expect(await Promise.all([winner, loser])).toMatchObject([
      { status: 201 },
      { status: 400, message: 'User has already purchased' },
    ]);
    expect(indexHits()).toEqual(hitsBefore);
    expect(await app.orders.countBy({ voucherId })).toBe(1);
  });

  test('places no order for a client that disconnects while it waits at /interceptor', async () => {
    const voucherId = await app.newVoucher();
    await using elsewhere = await node(1).app.get(LockService).acquire(`order:7:${voucherId}`);
    const url = `${await app.app.getUrl()}/voucher-order/seckill/${voucherId}/interceptor`;
    const client = request(url, { method: 'POST', headers: { 'x-user-id': '7' } })
      .on('error', () => {})
      .end();
    const [, response] = (await once(app.app.getHttpServer() as Server, 'request')) as [unknown, ServerResponse];
    const noticed = once(response, 'close');
    await waitFor(async () => waitersFor(voucherId));
    client.destroy();
    await noticed;
    await elsewhere.release();
    // If the first request were still queued, it would get the user's only order.
    expect(await buyPatiently(app, voucherId, '/interceptor')).toMatchObject({ status: 201 });
    expect(await app.orders.countBy({ voucherId })).toBe(1);
  });

  test("responds with 429 if the request doesn't get the lock in time", async () => {
    const voucherId = await app.newVoucher();
    const responses = await node(1)
      .app.get(LockService)
      .run(`order:7:${voucherId}`, () => Promise.all([app.buy(voucherId, '', 7), app.buy(voucherId, '/simple', 7)]));
    for (const response of responses) {
      expect(response).toMatchObject({ status: 429, message: 'System busy, please try later' });
      expect(Number(response.headers.get('retry-after'))).toBeGreaterThan(0);
      expect(JSON.stringify(response.body)).not.toContain('order:');
    }
  });

  test('relies on the unique index to reject a duplicate that gets past the lock, and counts it', async () => {
    const voucherId = await app.newVoucher();
    await app.buy(voucherId, '', 7);
    jest.spyOn(app.orders, 'existsBy').mockResolvedValueOnce(false);
    expect(await app.buy(voucherId, '', 7)).toMatchObject({ status: 400, message: 'User has already purchased' });
    expect(app.app.get(StatsService).indexHits).toBe(1);
    expect(await app.stockOf(voucherId)).toBe(9);
  });

  test('sells the last voucher once, even if two users both saw it in stock', async () => {
    const voucherId = await app.newVoucher({ stock: 1 });
    const seen = await app.vouchers.findOneBy({ id: voucherId });
    await app.buy(voucherId, '', 7);
    jest.spyOn(app.vouchers, 'findOneBy').mockResolvedValueOnce(seen);
    expect(await app.buy(voucherId, '', 8)).toMatchObject({ status: 400, message: 'Out of stock' });
    expect(await app.stockOf(voucherId)).toBe(0);
  });

  test('rolls back, logs and responds with 500 after an unexpected error', async () => {
    const voucherId = await app.newVoucher();
    const fail = "SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'disk on fire'";
    await app.orders.query(`CREATE TRIGGER broken BEFORE INSERT ON voucher_order FOR EACH ROW ${fail}`);
    try {
      expect(await app.buy(voucherId, '', 7)).toMatchObject({ status: 500 });
    } finally {
      await app.orders.query('DROP TRIGGER broken');
    }
    expect(await app.stockOf(voucherId)).toBe(10);
    // The nodes are in one process, and the last one has its log.
    expect(node(1).errors.join()).toContain('disk on fire');
    expect(await app.buy(voucherId, '', 7)).toMatchObject({ status: 201 });
  });

  test.each([...routes, '/queued'])('counts a refusal at seckill/:voucherId%s as turned away', async (route) => {
    const publish = jest.spyOn(app.app.get(SaleRedis).client, 'publish');
    const turnedAway = async (): Promise<number> => {
      await app.app.get(NodeReporter).report();
      return (JSON.parse(String(publish.mock.lastCall?.[1])) as NodeReport).turnedAway;
    };
    const voucherId = await app.newVoucher({ stock: 0 });
    const before = await turnedAway();
    await app.buy(voucherId, route, 7);
    expect(await turnedAway()).toBe(before + 1);
  });
});
