import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { PendingOrdersReport } from '../../apps/flash-sale/src/report/pending-orders.report.js';
import { SeckillService } from '../../apps/flash-sale/src/seckill/seckill.service.js';
import { TestApp } from '../../apps/flash-sale/test/test-app.js';
import { emptyDatabase, type TestDatabase } from '../support/servers/mariadb.js';
import { describeWithMariadb } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';

describeWithMariadb('A copy of the app without the subclasses in demo', () => {
  let mariadb: TestDatabase;
  let app: TestApp;

  beforeAll(async () => {
    mariadb = await emptyDatabase();
    app = await TestApp.start(mariadb.url, undefined, {}, [SeckillService, PendingOrdersReport]);
  });

  afterEach(() => void jest.restoreAllMocks());

  afterAll(async () => {
    await app?.close();
    await mariadb?.stop();
  });

  test('sells one voucher per user, even if a second order gets past the check', async () => {
    const voucherId = await app.newVoucher();
    expect((await app.buy(voucherId, '', 7)).status).toBe(201);
    jest.spyOn(app.orders, 'existsBy').mockResolvedValueOnce(false);
    expect(await app.buy(voucherId, '', 7)).toMatchObject({ status: 400, message: 'User has already purchased' });
    expect(await app.stockOf(voucherId)).toBe(9);
    expect((await app.get('/stats')).body.indexHits).toBe(0);
  });

  test('writes the report, and records no statistics', async () => {
    await waitFor(async () => (await app.get('/report')).status === 200);
    expect((await app.get('/stats')).body.firings).toEqual([]);
  });
});
