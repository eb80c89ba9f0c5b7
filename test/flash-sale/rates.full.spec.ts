import { expect, jest, test } from '@jest/globals';
import { CentralBank } from '../../apps/flash-sale/src/rates/central-bank.js';
import { describeWithMariadb } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { useNodes } from './support/use-nodes.js';

describeWithMariadb('GET /rates', () => {
  const { nodes } = useNodes(3);

  test("returns the leader's rate on all nodes, and another node takes over when the leader shuts down", async () => {
    const asked = nodes.map(({ app }) => jest.spyOn(app.get(CentralBank), 'dollarsForEuro'));
    const leader = await waitFor(() => nodes.find((_, i) => (asked[i]?.mock.calls.length ?? 0) > 1));
    expect(asked.filter(({ mock }) => mock.calls.length > 0)).toHaveLength(1);
    const name = `node-${nodes.indexOf(leader)}`;
    for (const node of nodes) {
      expect(await node.get('/rates')).toMatchObject({
        status: 200,
        body: { dollarsForEuro: expect.any(Number), node: name },
      });
    }
    await leader.stop();
    const next = nodes.find((node) => node !== leader);
    await waitFor(async () => (await next?.get('/rates'))?.body.node !== name);
  });
});
