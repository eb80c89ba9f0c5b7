import { afterEach, expect, jest, test } from '@jest/globals';
import { once } from 'node:events';
import { readConfig } from '../../apps/flash-sale/src/config/app-config.js';
import { Gate } from '../../apps/flash-sale/src/queued/gate.js';
import { SaleRedis } from '../../apps/flash-sale/src/queued/sale-redis.js';
import { Network } from '../../testkit/network/network.ts';
import { describeWithServers } from '../support/servers/redis.js';
import { deferred, waitFor } from '../support/time/wait-for.js';
import { QueuedSale } from './support/queued-sale.js';

describeWithServers('The queued route, when Redis fails,', () => {
  const sale = QueuedSale.use();
  afterEach(() => void jest.restoreAllMocks());

  test('asks the user to retry while Redis refuses writes, but still returns a final status', async () => {
    const voucherId = await sale.newVoucher();
    const { orderId } = (await sale.buy(voucherId, 7)).body;
    await sale.settled(orderId);
    await sale.app.redis.config('SET', 'min-replicas-to-write', 1);
    try {
      expect(await sale.buy(voucherId, 8)).toMatchObject({ status: 503 });
    } finally {
      await sale.app.redis.config('SET', 'min-replicas-to-write', 0);
    }
    sale.redis.pause();
    try {
      expect(await sale.app.get(`/voucher-order/${String(orderId)}`)).toMatchObject({ body: { status: 'persisted' } });
      expect(await sale.app.get('/voucher-order/1-7-1')).toMatchObject({ status: 503 });
    } finally {
      sale.redis.resume();
    }
  });

  test('requests the run id again if Redis hangs right after connecting', async () => {
    const proxy = await Network.to(sale.redis.port);
    let hangs = false;
    proxy.rewrite('run_id:', () => {
      if (!hangs) sale.redis.pause();
      hangs = true;
      return 'run_id:';
    });
    const connection = new SaleRedis(readConfig({ REDIS_URL: proxy.url, DATABASE_URL: sale.mariadb.url }));
    try {
      await once(connection.client, 'close');
      sale.redis.resume();
      expect(await waitFor(() => connection.runId || undefined)).toMatch(/^\w+$/);
    } finally {
      sale.redis.resume();
      connection.onApplicationShutdown();
      proxy.close();
    }
  });

  test('keeps asking a Redis that is loading its data, however long Redis expects that to take', async () => {
    const proxy = await Network.to(sale.redis.port);
    const fields = 'rdb_bgsave_in_progress:0\r\nrdb_last_save_time:';
    const loading = 'loading:1\r\nloading_eta_seconds:999\r\n'.padEnd(fields.length, '#');
    let replies = 0;
    // At ioredis's own pace, these replies would outlast `waitFor`.
    proxy.rewrite(fields, () => (++replies <= 4 ? loading : fields));
    const connection = new SaleRedis(readConfig({ REDIS_URL: proxy.url, DATABASE_URL: sale.mariadb.url }));
    try {
      await waitFor(() => connection.runId !== '');
      expect(replies).toBe(5);
    } finally {
      connection.onApplicationShutdown();
      proxy.close();
    }
  });

  test('sells nothing after a restart with data until the gate has been checked against the database', async () => {
    const voucherId = await sale.newVoucher({ stock: 3 });
    const { orderId } = (await sale.buy(voucherId, 7)).body;
    await sale.settled(orderId);
    await sale.redis.restart();
    await waitFor(async () => (await sale.buy(voucherId, 8)).status === 202);
    expect(await sale.buy(voucherId, 7)).toMatchObject({ status: 400, body: { orderId } });
    await waitFor(async () => (await sale.books(voucherId)).orders === 2);
    expect(await sale.books(voucherId)).toMatchObject({ stock: 1, gateStock: 1 });
  });

  test('keeps the gate closed after a data loss until it is rebuilt from the database', async () => {
    const voucherId = await sale.newVoucher({ stock: 2 });
    const { orderId } = (await sale.buy(voucherId, 7)).body;
    await sale.settled(orderId);
    // The reconciler runs every second, and must not rebuild the gate before the request has arrived.
    const refused = deferred();
    for (const { app } of [sale.app, sale.other]) {
      const gate = app.get(Gate);
      const open = gate.open.bind(gate);
      jest.spyOn(gate, 'open').mockImplementation(async (...args) => refused.promise.then(async () => open(...args)));
    }
    await sale.app.redis.flushall();
    expect(await sale.buy(voucherId, 8).finally(refused.resolve)).toMatchObject({ status: 503 });
    await waitFor(async () => (await sale.books(voucherId)).gate === 'open');
    expect(await sale.buy(voucherId, 7)).toMatchObject({ status: 400, body: { orderId } });
    expect(await sale.buy(voucherId, 8)).toMatchObject({ status: 202 });
    expect(await sale.buy(voucherId, 9)).toMatchObject({ status: 400, message: 'Out of stock' });
  });
});
