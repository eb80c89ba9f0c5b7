import { expect, jest, test } from '@jest/globals';
import { Carrier } from '../../apps/flash-sale/src/labels/carrier.js';
import { describeWithMariadb } from '../support/servers/redis.js';
import { useNodes } from './support/use-nodes.js';

describeWithMariadb('POST /labels/:orderId', () => {
  const { nodes, node } = useNodes(3);

  test('sends the carrier at most three concurrent requests across all nodes', async () => {
    let asking = 0;
    const atOnce: number[] = [];
    for (const { app } of nodes) {
      const carrier = app.get(Carrier);
      const print = carrier.print.bind(carrier);
      jest.spyOn(carrier, 'print').mockImplementation(async (orderId) => {
        atOnce.push(++asking);
        return print(orderId).finally(() => asking--);
      });
    }
    const orders = Array.from({ length: 12 }, (_, i) => `1-${i}-17`);
    const responses = await Promise.all(orders.map((id, i) => node(i % nodes.length).post(`/labels/${id}`)));
    expect(responses.map((response) => response.body.trackingNumber)).toEqual(orders.map((id) => `P-${id}`));
    expect(atOnce).toHaveLength(orders.length);
    expect(Math.max(...atOnce)).toBe(3);
  });
});
