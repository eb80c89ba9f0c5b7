import { expect, test } from '@jest/globals';
import { DataSource } from 'typeorm';
import { describeWithServers } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { QueuedSale } from './support/queued-sale.js';

describeWithServers('The reconciler, with several open gates,', () => {
  const sale = QueuedSale.use();
  const newVouchers = (): Promise<number[]> => Promise.all([1, 2, 3].map(() => sale.newVoucher()));
  const buyersKey = (voucherId: number): string => `sale:{sale}:buyers:${voucherId}`;
  const learned = (voucherId: number, userId: number): Promise<unknown> =>
    waitFor(() => sale.app.redis.hexists(buyersKey(voucherId), String(userId)));
  const sql = (query: string): Promise<unknown> => sale.app.app.get(DataSource).query(query);

  /** A voucher whose gate knows the buyers 1 to 3,000. */
  async function newLongSale(): Promise<number> {
    const id = await sale.newVoucher();
    await sql(`INSERT INTO voucher_order (id, userId, voucherId) SELECT UUID(), seq, ${id} FROM seq_1_to_3000`);
    await waitFor(async () => (await sale.app.redis.hlen(buyersKey(id))) > 3_000);
    return id;
  }

  /** Counts the buyers that are written to a gate from `action` until two whole ticks after it. */
  async function countWrites(voucherId: number, action: () => Promise<unknown>): Promise<number> {
    let [written, ticks] = [0, 0];
    const monitor = await sale.app.redis.monitor();
    monitor.on('monitor', (_, [command, key = '', ...fields]: string[]) => {
      if (command?.toUpperCase() === 'SMEMBERS' && key === 'sale:{sale}:gates') ticks++;
      if (command?.toUpperCase() === 'HSET' && `${key}:`.startsWith(`${buyersKey(voucherId)}:`))
        written += fields.length / 2;
    });
    try {
      await action();
      ticks = 0;
      await waitFor(() => ticks > 2);
    } finally {
      monitor.disconnect();
    }
    return written;
  }

  test('reads the reservations once per tick', async () => {
    await newVouchers();
    const readsPerTick: number[] = [];
    const monitor = await sale.app.redis.monitor();
    monitor.on('monitor', (_, [command, key]: string[]) => {
      const line = `${command?.toUpperCase()} ${key}`;
      if (line === 'SMEMBERS sale:{sale}:gates') readsPerTick.unshift(0);
      if (line === 'ZRANGE sale:{sale}:reserved' && readsPerTick[0] !== undefined) readsPerTick[0]++;
    });
    await waitFor(() => readsPerTick.length > 2).finally(() => monitor.disconnect());
    expect(Math.max(...readsPerTick)).toBe(1);
  });

  test("teaches each gate only its own voucher's buyers", async () => {
    const voucherIds = await newVouchers();
    for (const id of voucherIds) await sale.app.buy(id, '', id);
    for (const id of voucherIds) {
      await learned(id, id);
      expect(await sale.buy(id, id)).toMatchObject({ status: 400, message: 'User has already purchased' });
      expect((await sale.buy(id, id + 1)).status).toBe(202);
    }
  });

  test('writes only the newest buyers after an order through another route', async () => {
    const id = await newLongSale();
    expect(await countWrites(id, () => sale.app.buy(id, '', 5_000))).toBeLessThan(3_000);
    await learned(id, 5_000);
  });

  test('finds a missing buyer among the oldest orders', async () => {
    const id = await newLongSale();
    await sale.app.redis.hdel(buyersKey(id), '1');
    await learned(id, 1);
    expect(await sale.buy(id, 1)).toMatchObject({ status: 400, message: 'User has already purchased' });
  });

  test("writes nothing for a buyer's second order, or for a deleted order", async () => {
    const id = await newLongSale();
    const insert = `INSERT INTO voucher_order (id, userId, voucherId, guarded) VALUES (UUID(), 1, ${id}, NULL)`;
    expect(await countWrites(id, () => sql(insert))).toBe(0);
    const remove = `DELETE FROM voucher_order WHERE voucherId = ${id} AND userId < 3`;
    expect(await countWrites(id, () => sql(remove))).toBe(0);
  });

  test('rebuilds a gate whose buyers Redis has lost, once', async () => {
    const id = await newLongSale();
    await sale.app.redis.del(buyersKey(id));
    await learned(id, 1);
    expect(await countWrites(id, () => Promise.resolve())).toBe(0);
  });
});
