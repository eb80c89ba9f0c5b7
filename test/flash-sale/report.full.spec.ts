import { expect, jest, test } from '@jest/globals';
import { LockService } from 'nestjs-redis-lock';
import { StatsService } from '../../apps/flash-sale/src/demo/stats.service.js';
import { AppConfig } from '../../apps/flash-sale/src/config/app-config.js';
import { TestApp } from '../../apps/flash-sale/test/test-app.js';
import { describeWithMariadb } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { useNodes } from './support/use-nodes.js';

const OWN_PAGE = { 'sec-fetch-site': 'same-origin' };

describeWithMariadb('The report', () => {
  const { nodes, node } = useNodes(2);

  test('is written by one node, readable on all, and refreshed every second', async () => {
    await node(0).buy(await node(0).newVoucher(), '', 7);
    for (const each of nodes) {
      const { body } = await waitFor(async () => {
        const response = await each.get('/report');
        return response.body.pendingOrders === 1 && response;
      });
      expect(body).toEqual({ pendingOrders: 1, at: expect.any(Number), node: expect.stringMatching(/^node-[01]$/) });
      await waitFor(async () => Number((await each.get('/report')).body.at) > Number(body.at));
    }
  });

  test('is skipped while another node holds its lock', async () => {
    const { firings } = node(0).app.get(StatsService);
    await node(1)
      .app.get(LockService)
      .run('scheduler:pending-orders', () => waitFor(() => firings.at(-1)?.ran === false));
    expect(await waitFor(() => nodes.some((each) => each.app.get(StatsService).firings.at(-1)?.ran))).toBe(true);
  });

  test('is retried for the same tick if its query fails', async () => {
    const firings = () => nodes.flatMap((each) => each.app.get(StatsService).firings);
    const count = jest.fn(async () => 1).mockRejectedValueOnce(new Error('The database is away'));
    const spies = nodes.map(({ orders }) => jest.spyOn(orders, 'countBy').mockImplementation(count));
    const retry = await waitFor(() => firings().find(({ attempt, done }) => attempt === 2 && done));
    for (const spy of spies) spy.mockRestore();
    expect(firings()).toContainEqual(expect.objectContaining({ tick: retry.tick, attempt: 1, done: false }));
  });

  test('runs on the node that receives POST /report, but never concurrently with another run', async () => {
    const post = async () => node(0).post('/report', undefined, OWN_PAGE);
    expect(await node(1).app.get(LockService).run('scheduler:pending-orders', post)).toMatchObject({ status: 409 });
    const written = await waitFor(async () => {
      const response = await post();
      return response.status !== 409 && response;
    });
    expect(written).toMatchObject({ status: 201, body: { pendingOrders: expect.any(Number), node: 'node-0' } });
  });

  test("accepts POST /report only from the admin, on one of the app's pages", async () => {
    expect((await node(0).post('/report', undefined, { 'sec-fetch-site': 'cross-site' })).status).toBe(403);
    const { DATABASE_URL } = node(0).app.get(AppConfig);
    const guarded = await TestApp.start(DATABASE_URL, undefined, { ADMIN_PASSWORD: 'secret' });
    try {
      expect((await guarded.post('/report', undefined, OWN_PAGE)).status).toBe(401);
    } finally {
      await guarded.close();
    }
  });
});
