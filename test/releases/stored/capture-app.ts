import { Redis } from 'ioredis';
import { createConnection } from 'mysql2/promise';
import type * as Library from 'nestjs-redis-lock';
import type { Cleanup } from '../../../testkit/cleanup.ts';
import { startMariadb, startRedis } from '../../../testkit/servers/index.ts';
import { waitFor } from '../../support/time/wait-for.js';
import { LIBRARY, type Checkout } from '../support/checkout.js';
import { SaleNode } from '../support/sale-node.js';
import { dumpKeys, dumpTables, writeFixture, type AppFixture } from './fixture.js';
import { stores } from './formats.js';
import { BUYERS, CATALOGUE, clockOffsetTo, PAYMENT, WEDNESDAY } from './scene.js';

/** Uses every route of a commit's example app that stores something. */
export async function captureApp(release: Checkout, cleanup: Cleanup): Promise<void> {
  const hasQueue = stores(release.name, '8f68022');
  const clockOffset = clockOffsetTo(WEDNESDAY);
  const [server, mariadb] = await Promise.all([startRedis({ clockOffset }), startMariadb()]);
  cleanup.add(() => Promise.all([server.stop(), mariadb.stop()]));
  const redis = new Redis(server.url);
  const database = await createConnection({ uri: mariadb.url, dateStrings: true });
  const NODE_OPTIONS = `--import=${new URL('anonymous.mjs', import.meta.url).href}`;
  const node = new SaleNode(release, { REDIS_URL: server.url, DATABASE_URL: mariadb.url, NODE_OPTIONS }, clockOffset);
  cleanup.add(() => node.stop());
  await node.listening();
  const until = (path: string, field: string, value?: string): Promise<unknown> =>
    waitFor(async () => {
      const found = (await node.send('GET', path)).body[field];
      return value === undefined ? found !== undefined : found === value;
    });

  const voucher = { id: 1, stock: 100, begin: '2020-01-02 03:04:05', end: '2100-01-01' };
  await database.query('INSERT INTO seckill_voucher SET ?', { ...voucher, ...(hasQueue && { total: 100 }) });
  const orders: string[] = [];
  for (const user of BUYERS) orders.push(String((await node.buy(user, 1)).body.orderId));
  await node.send('POST', `/orders/${orders[0]}/process`);
  await redis.set('flash-sale:product:1', 10);
  await node.send('POST', '/stock/1/deduct', { quantity: 3 });

  let reserved: string | undefined;
  if (hasQueue) {
    await until('/voucher-order/seckill/1/books', 'gate', 'open');
    orders.push(String((await node.buy(3, 1, '/queued')).body.orderId));
    await until(`/voucher-order/${orders.at(-1)}`, 'status', 'persisted');
    await node.send('PUT', '/catalogue', CATALOGUE);
    await node.send('POST', '/payments/callback', PAYMENT);
    await until('/rates', 'at');
    await until('/report', 'at');
    // While the lock of this buyer is taken, the worker can't persist the order.
    const { createLockClient } = await release.import<typeof Library>(LIBRARY);
    const locks = createLockClient({ connection: server.url, prefix: 'flash-sale:lock' });
    await locks.run('order:4:1', async () => {
      reserved = String((await node.buy(4, 1, '/queued')).body.orderId);
      await waitFor(async () => (await redis.keys('*:orders:delayed')).length);
      await node.stop();
    });
    await locks.close();
  }
  await node.stop();

  const [seconds] = await redis.time();
  const fixture: AppFixture = { at: (Number(seconds) + 1) * 1_000, orders, reserved, keys: await dumpKeys(redis) };
  writeFixture(release.name, 'app.json', fixture);
  writeFixture(release.name, 'app.sql', await dumpTables(database));
  redis.disconnect();
  await database.end();
}
