import { expect, test } from '@jest/globals';
import { describeWithServers } from '../support/redis.js';
import { waitFor } from '../support/wait-for.js';
import { QueuedSale } from './support/queued-sale.js';

describeWithServers('The reconciler, with several open gates,', () => {
  const sale = QueuedSale.use();
  const newVouchers = (): Promise<number[]> => Promise.all([1, 2, 3].map(() => sale.newVoucher()));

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
      await waitFor(async () => (await sale.books(id)).gateStock === 9);
      expect(await sale.buy(id, id)).toMatchObject({ status: 400, message: 'User has already purchased' });
      expect((await sale.buy(id, id + 1)).status).toBe(202);
    }
  });
});
