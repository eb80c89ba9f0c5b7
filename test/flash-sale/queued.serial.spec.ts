import { describe, expect, jest, test } from '@jest/globals';
import { getQueueToken } from '@nestjs/bullmq';
import { Logger } from '@nestjs/common';
import { LockService } from 'nestjs-redis-lock';
import { readPage } from '../docs/pages.js';
import { Gate } from '../../apps/flash-sale/src/queued/gate.js';
import { OrderWorker } from '../../apps/flash-sale/src/queued/order.worker.js';
import { ORDERS, type OrdersQueue } from '../../apps/flash-sale/src/queued/orders.queue.js';
import { parseReservation } from '../../apps/flash-sale/src/queued/reservation.js';
import { Reservations } from '../../apps/flash-sale/src/queued/reservations.js';
import { describeWithServers } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { QueuedSale } from './support/queued-sale.js';

/** What Redis says of a key that doesn't expire. */
const NEVER = -1;

describeWithServers('the queued route', () => {
  const sale = QueuedSale.use();

  test("accepts an order immediately, and persists it in a worker with the lock's fencing token", async () => {
    const voucherId = await sale.newVoucher();
    const { status, body } = await sale.buy(voucherId, 7);
    expect({ status, body }).toEqual({ status: 202, body: { orderId: expect.stringMatching(/^[\d-]+$/) } });
    expect(await sale.settled(body.orderId)).toEqual({ orderId: body.orderId, status: 'persisted' });
    const [order] = await sale.app.orders.findBy({ voucherId });
    expect(order).toMatchObject({ id: body.orderId, userId: 7, status: 'pending', fence: expect.any(Number) });
    expect(order?.fence).toBeGreaterThan(0);
    expect(await sale.books(voucherId)).toEqual({
      voucherId,
      total: 10,
      stock: 9,
      orders: 1,
      reserved: 0,
      gate: 'open',
      gateStock: 9,
    });
  });

  test('creates one order for 20 concurrent clicks of a user on two nodes, and returns its id to each', async () => {
    const voucherId = await sale.newVoucher();
    const responses = await Promise.all(
      Array.from({ length: 20 }, (_, click) => sale.buy(voucherId, 7, click % 2 ? sale.app : sale.other)),
    );
    const [accepted, ...more] = responses.filter(({ status }) => status === 202);
    expect(more).toEqual([]);
    const refused = responses.filter(({ message }) => message === 'User has already purchased');
    expect(refused.map(({ status, body }) => [status, body.orderId])).toEqual(
      Array.from({ length: 19 }, () => [400, accepted?.body.orderId]),
    );
  });

  test('creates 5 orders for 40 users and a stock of 5', async () => {
    const voucherId = await sale.newVoucher({ stock: 5 });
    const responses = await Promise.all(
      Array.from({ length: 40 }, (_, user) => sale.buy(voucherId, user + 1, user % 2 ? sale.app : sale.other)),
    );
    const accepted = responses.filter(({ status }) => status === 202);
    expect(accepted).toHaveLength(5);
    expect(responses.filter(({ status, message }) => status === 400 && message === 'Out of stock')).toHaveLength(35);
    await Promise.all(accepted.map(({ body }) => sale.settled(body.orderId)));
    expect(await sale.books(voucherId)).toMatchObject({ stock: 0, orders: 5, reserved: 0, gateStock: 0 });
  });

  test('responds while the database hangs, and persists the orders afterwards', async () => {
    const late = await sale.newVoucher({ begin: -2, end: -0.5 });
    const early = await sale.newVoucher({ begin: 1, end: 2 });
    const voucherId = await sale.newVoucher({ stock: 1 });
    sale.mariadb.pause();
    try {
      expect(await sale.buy(late, 7)).toMatchObject({ status: 400, message: 'The sale is over' });
      expect(await sale.buy(early, 7)).toMatchObject({ status: 400, message: 'The sale has not begun' });
      expect(await sale.buy(voucherId, 7)).toMatchObject({ status: 202 });
      expect(await sale.buy(voucherId, 8)).toMatchObject({ status: 400, message: 'Out of stock' });
    } finally {
      sale.mariadb.resume();
    }
    await waitFor(async () => (await sale.books(voucherId)).orders === 1);
  });

  test('rejects an unknown voucher, and a sale that ended long ago', async () => {
    expect(await sale.buy(99_999, 7)).toMatchObject({ status: 404, message: 'No such voucher' });
    const old = await sale.app.newVoucher({ begin: -72, end: -48 });
    expect(await sale.buy(old, 7)).toMatchObject({ status: 400, message: 'The sale is over' });
  });

  test('responds with 404 for an unknown order, and 400 for an invalid id', async () => {
    expect(await sale.app.get('/voucher-order/1-7-1')).toMatchObject({ status: 404, message: 'No such order' });
    expect(await sale.app.get('/voucher-order/ABC')).toMatchObject({ status: 400 });
    expect(await sale.follow('1-7-1')).toMatch(/^event: error\n.*^data: No such order$/ms);
  });

  test('streams the status until it is final', async () => {
    const voucherId = await sale.newVoucher();
    const { body } = await sale.buy(voucherId, 7);
    const events = [...(await sale.follow(body.orderId)).matchAll(/^data: (.+)$/gm)].map(([, data = '']) =>
      JSON.parse(data),
    );
    expect(events.at(-1)).toEqual({ orderId: body.orderId, status: 'persisted' });
  });

  test("sells exactly what the manual's SQL restocks, while users order and jobs are queued", async () => {
    const [add = '', cancel = ''] = readPage('docs/example-app.md').match(/UPDATE [^"]+/g) ?? [];
    const voucherId = await sale.newVoucher();
    const { orderId } = (await sale.buy(voucherId, 1)).body;
    await sale.settled(orderId);
    const queue = sale.app.app.get<OrdersQueue>(getQueueToken(ORDERS));
    await queue.pause();
    const done = new AbortController();
    let [user, accepted] = [1, 0];
    const traffic = [sale.app, sale.other].map(async (node) => {
      while (!done.signal.aborted) if ((await sale.buy(voucherId, ++user, node)).status === 202) accepted++;
    });
    try {
      await waitFor(() => accepted === 9);
      await sale.app.orders.query(add.replace('id = 1', `id = ${voucherId}`));
      await waitFor(() => accepted === 59);
      await queue.resume();
      await Promise.all([1, 2].map(() => sale.app.orders.query(cancel.replace('ORDER_ID', String(orderId)))));
      await waitFor(async () => (await sale.books(voucherId)).orders === 60);
    } finally {
      done.abort();
      await Promise.all([...traffic, queue.resume()]);
    }
    expect(accepted).toBe(60);
    expect(await sale.books(voucherId)).toMatchObject({ total: 60, stock: 0, orders: 60, gateStock: 0 });
    expect(await sale.settled(orderId)).toMatchObject({ status: 'refused', reason: 'Cancelled' });
  });

  describe('after a fault', () => {
    test('learns the stock and the buyer of an order placed through another route', async () => {
      const voucherId = await sale.newVoucher();
      const { orderId } = (await sale.app.buy(voucherId, '', 7)).body;
      await waitFor(async () => (await sale.books(voucherId)).gateStock === 9);
      await waitFor(() => sale.app.redis.hexists(`sale:{sale}:buyers:${voucherId}`, '7'));
      const refusal = { status: 400, message: 'User has already purchased', body: { orderId } };
      expect(await sale.buy(voucherId, 7, sale.other)).toMatchObject(refusal);
    });

    test('learns such a buyer while a queued order makes the two stocks equal', async () => {
      const voucherId = await sale.newVoucher();
      const queue = sale.app.app.get<OrdersQueue>(getQueueToken(ORDERS));
      await queue.pause();
      try {
        await sale.buy(voucherId, 8);
        const { orderId } = (await sale.app.buy(voucherId, '', 7)).body;
        await waitFor(() => sale.app.redis.hexists(`sale:{sale}:buyers:${voucherId}`, '7'));
        expect(await sale.buy(voucherId, 7)).toMatchObject({ status: 400, body: { orderId } });
      } finally {
        await queue.resume();
      }
      await waitFor(async () => (await sale.books(voucherId)).gateStock === 8);
    });

    test('processes other orders while some wait for the locks of a dead worker', async () => {
      const voucherId = await sale.newVoucher({ stock: 100 });
      const users = Array.from({ length: 80 }, (_, index) => index + 1);
      const locks = sale.app.app.get(LockService);
      const held = await Promise.all(users.map((user) => locks.acquire(`order:${user}:${voucherId}`)));
      await Promise.all(users.map((user) => sale.buy(voucherId, user)));
      expect(await sale.settled((await sale.buy(voucherId, 99)).body.orderId)).toMatchObject({ status: 'persisted' });
      expect(await sale.books(voucherId)).toMatchObject({ orders: 1, reserved: 80 });
      const queue = sale.app.app.get<OrdersQueue>(getQueueToken(ORDERS));
      expect((await waitFor(async () => (await queue.getDelayed())[0])).attemptsMade).toBe(0);
      await Promise.all(held.map((lock) => lock.release()));
      await waitFor(async () => (await sale.books(voucherId)).orders === 81);
    });

    test('creates one order if a reservation is relayed twice or its job runs twice', async () => {
      const voucherId = await sale.newVoucher();
      const { orderId } = (await sale.buy(voucherId, 7)).body;
      const id = String(orderId);
      await sale.settled(id);
      await sale.app.redis.zadd('sale:{sale}:reserved', 0, id);
      await sale.app.app.get(Reservations).returnToOutbox(id);
      await sale.settled(id);
      await sale.app.app.get(OrderWorker).persist(parseReservation(id));
      expect(await sale.books(voucherId)).toMatchObject({ stock: 9, orders: 1, reserved: 0 });
    });

    test('returns no extra stock when the database refuses an order', async () => {
      const voucherId = await sale.newVoucher({ stock: 2 });
      const lock = await sale.app.app.get(LockService).acquire(`order:7:${voucherId}`);
      const { orderId } = (await sale.buy(voucherId, 7)).body;
      // Another order overtakes the queued one, and the stock doesn't tell.
      await sale.app.orders.insert({ userId: 7, voucherId });
      await lock.release();
      expect(await sale.settled(orderId)).toEqual({ orderId, status: 'refused', reason: 'User has already purchased' });
      await waitFor(async () => (await sale.books(voucherId)).gateStock === 2);
      expect(await sale.books(voucherId)).toMatchObject({ stock: 2, orders: 1, reserved: 0 });
      expect(await sale.buy(voucherId, 7)).toMatchObject({ status: 400, message: 'User has already purchased' });
    });

    test('returns the stock and lets the user buy again when a job fails for good, even if its worker wakes up late', async () => {
      const voucherId = await sale.newVoucher({ stock: 1 });
      const fail = `SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'disk on fire'`;
      await sale.app.orders.query(
        `CREATE TRIGGER broken BEFORE INSERT ON voucher_order FOR EACH ROW IF NEW.status <> 'refused' THEN ${fail}; END IF`,
      );
      const queue = sale.app.app.get<OrdersQueue>(getQueueToken(ORDERS));
      const warn = jest.spyOn(Logger.prototype, 'warn');
      let id = '';
      try {
        id = String((await sale.buy(voucherId, 7)).body.orderId);
        const job = await waitFor(() => queue.getJob(id));
        // A job can't be removed while its next attempt runs.
        await waitFor(async () => (await job.getState()) === 'delayed' && (await queue.remove(id)) === 1);
        await queue.add('persist', job.data, { jobId: id, attempts: 3 });
        expect(await sale.settled(id)).toEqual({ orderId: id, status: 'refused', reason: 'It could not be processed' });
        // Each of the two jobs logs its first failure. The second job also logs its last, but not the one between.
        const retried = `Order ${id} failed, and will be retried: disk on fire`;
        expect(warn.mock.calls.flat().filter((line) => String(line).includes(id))).toEqual([
          retried,
          retried,
          `Order ${id} failed for good: disk on fire`,
        ]);
      } finally {
        warn.mockRestore();
        await sale.app.orders.query('DROP TRIGGER broken');
      }
      await waitFor(async () => (await sale.books(voucherId)).gateStock === 1);
      await sale.app.app.get(OrderWorker).persist(parseReservation(id));
      expect(await sale.books(voucherId)).toMatchObject({ stock: 1, orders: 0, reserved: 0 });
      const again = await sale.buy(voucherId, 7);
      expect(await sale.settled(again.body.orderId)).toMatchObject({ status: 'persisted' });
    });

    test('stops selling and leaves no permanent keys when a sale is cancelled or its voucher is deleted', async () => {
      const [calledOff, deleted] = [await sale.newVoucher(), await sale.newVoucher()];
      const worker = sale.app.app.get(OrderWorker).worker;
      await worker.pause();
      const { orderId } = (await sale.buy(deleted, 7)).body;
      const longAgo = new Date(Date.now() - 72 * 3_600_000);
      await sale.app.vouchers.update(calledOff, { begin: longAgo, end: longAgo });
      await sale.app.vouchers.delete(deleted);
      await worker.resume();
      expect(await sale.settled(orderId)).toMatchObject({ status: 'refused', reason: 'Out of stock' });
      await waitFor(async () => (await sale.buy(calledOff, 8)).message === 'The sale is over');
      await waitFor(async () => (await sale.buy(deleted, 8)).message === 'No such voucher');
      const left = await Promise.all(
        ['gate', 'buyers'].map(async (name) => sale.app.redis.keys(`sale:{sale}:${name}:*`)),
      );
      const expiries = await Promise.all(left.flat().map(async (key) => sale.app.redis.ttl(key)));
      expect(expiries.filter((seconds) => seconds === NEVER)).toEqual([]);
    });

    test('changes no gate for a reconciler with a stale token', async () => {
      const voucherId = await sale.newVoucher({ stock: 1 });
      const gate = sale.app.app.get(Gate);
      const voucher = await sale.app.vouchers.findOneByOrFail({ id: voucherId });
      expect(await gate.close(voucherId, 1)).toBe(false);
      await gate.open({ voucher, stock: 100, buyers: new Map(), settled: [] }, 1);
      await gate.addBuyers(voucherId, new Map([[7, 'cancelled']]), 1);
      expect(await sale.books(voucherId)).toMatchObject({ gate: 'open', gateStock: 1 });
      expect((await sale.buy(voucherId, 7)).status).toBe(202);
    });
  });
});
