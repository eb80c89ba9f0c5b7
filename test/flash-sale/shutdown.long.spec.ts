import { once } from 'node:events';
import { connect, type AddressInfo } from 'node:net';
import { expect, jest, test } from '@jest/globals';
import { TestApp } from '../../apps/flash-sale/test/test-app.js';
import { OrderWorker } from '../../apps/flash-sale/src/queued/order.worker.js';
import { ProcessLocks } from '../../apps/flash-sale/src/seckill/process-locks.js';
import { describeWithServers } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { QueuedSale } from './support/queued-sale.js';

describeWithServers('A node that shuts down', () => {
  const sale = QueuedSale.use();

  test('serves its last request and its last job, and drops a connection that was never used', async () => {
    const voucherId = await sale.newVoucher();
    await sale.app.app.get(OrderWorker).worker.pause();
    const node = sale.other.app;

    // Each asks for its lock as late as it can: when its worker is already paused, or its server is closing.
    const processor = node.get(OrderWorker);
    const persist = processor.persist.bind(processor);
    const job = jest.spyOn(processor, 'persist').mockImplementationOnce(async (reservation) => {
      await waitFor(() => processor.worker.isPaused());
      return persist(reservation);
    });
    const locks = node.get(ProcessLocks);
    const run = locks.run.bind(locks);
    const request = jest.spyOn(locks, 'run').mockImplementation(async (key, work) => {
      await waitFor(() => !node.getHttpServer().listening);
      return run(key, work);
    });

    const unused = connect((node.getHttpServer().address() as AddressInfo).port, '127.0.0.1');
    const dropped = once(unused, 'close');

    await sale.buy(voucherId, 7);
    await waitFor(() => job.mock.calls.length > 0);
    const response = sale.other.buy(voucherId, '/in-process', 8);
    await waitFor(() => request.mock.calls.length > 0);
    await Promise.all([sale.other.stop(), dropped]);
    expect((await response).status).toBe(201);
    expect(await sale.books(voucherId)).toMatchObject({ orders: 2, reserved: 0 });
    expect(await sale.app.redis.zcard('sale:{sale}:reserved')).toBe(0);
  });

  test('leaves no connection to Redis if pausing its worker takes longer than the shutdown waits', async () => {
    // The number of the database tells this node's connections from the others'.
    const node = await TestApp.start(sale.mariadb.url, 'slow', { REDIS_URL: `${sale.redis.url}/5` });
    const clients = async (): Promise<string> => String(await sale.app.redis.client('LIST'));
    await waitFor(async () => / db=5 .* cmd=bzpopmin/.test(await clients()));
    const { worker } = node.app.get(OrderWorker);
    const backend = worker.getBackend();
    const disconnect = backend.disconnectBlocking.bind(backend);
    jest.spyOn(backend, 'disconnectBlocking').mockImplementationOnce(async (wait) => {
      await Promise.all([disconnect(wait), new Promise<void>((resolve) => worker.once('closed', resolve))]);
    });
    const pause = jest.spyOn(worker, 'pause');
    await node.close();
    await expect(pause.mock.results[0]?.value).resolves.toBeUndefined();
    await waitFor(async () => !(await clients()).includes(' db=5 '));
  });
});
