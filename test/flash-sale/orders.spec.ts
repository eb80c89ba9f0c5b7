import { beforeAll, expect, test } from '@jest/globals';
import type { TestApp } from '../../apps/flash-sale/test/test-app.js';
import { describeWithMariadb } from '../support/redis.js';
import { useNodes } from './support/use-nodes.js';

/** Larger than any that is minted before the year 2200. */
const newerToken = 8e15;

describeWithMariadb('POST /orders/:id/process', () => {
  const { nodes, node } = useNodes(2);
  let app: TestApp;
  beforeAll(() => void (app = node(0)));

  const newOrder = async (): Promise<string> => String((await app.buy(await app.newVoucher(), '', 7)).body.orderId);

  test('completes an order once, however many requests reach whichever nodes', async () => {
    const id = await newOrder();
    const [first, ...others] = await Promise.all(
      [...nodes, ...nodes].map((each) => each.post(`/orders/${id}/process`)),
    );
    expect(first).toMatchObject({ status: 200, body: { id, status: 'completed', fence: expect.any(Number) } });
    for (const other of others) expect(other).toMatchObject({ status: 200, body: first?.body });
  });

  test("writes nothing if the holder's fencing token is stale", async () => {
    const id = await newOrder();
    await app.orders.update({ id }, { fence: newerToken });
    expect(await app.post(`/orders/${id}/process`)).toMatchObject({ status: 409 });
    expect(await app.orders.findOneBy({ id })).toMatchObject({ status: 'pending', fence: newerToken });
  });

  test('responds with 404 for an unknown order, and 400 for an invalid id', async () => {
    expect(await app.post('/orders/99999/process')).toMatchObject({ status: 404, message: 'No such order' });
    expect(await app.post('/orders/ABC/process')).toMatchObject({ status: 400 });
  });
});
