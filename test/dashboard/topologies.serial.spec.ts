import { expect, test } from '@jest/globals';
import type { LockClientOptions } from 'nestjs-redis-lock';
import { startCluster, startSentinelGroup } from '../../testkit/topologies/index.ts';
import { Reporter } from '../../libs/redis-lock/src/dashboard/reporting/reporter.js';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { dailyTask } from '../support/workloads/daily-task.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { describeWithBrowser } from './support/browser.js';
import { dashboard } from './support/dashboard-app.js';
import { openLocks, rowOf, textOf } from './support/locks-page.js';

const TOPOLOGIES = {
  async 'through Sentinels'() {
    return startSentinelGroup({ replicas: 1 });
  },
  async 'in a Cluster'() {
    const cluster = await startCluster({ replicasPerMaster: 0 });
    return { connection: { cluster: cluster.seeds }, stop: async () => cluster.stop() };
  },
} satisfies Record<string, () => Promise<Pick<LockClientOptions, 'connection'> & { stop(): Promise<unknown> }>>;

describeWithRedisServer('The dashboard page', () => {
  const fixture = NestFixture.use();

  describeWithBrowser('in a browser', (browser) => {
    test.each(Object.entries(TOPOLOGIES))('finds and releases a lock, and pauses a task, %s', async (_, start) => {
      const { connection, stop } = await start();
      fixture.closeLater(stop);
      const [holder, waiter] = [fixture.client({ connection }), fixture.client({ connection })];
      for (const client of [holder, waiter]) new Reporter(client as never);
      await holder.runTask(dailyTask(fixture, holder, 'report').name);
      for (let n = 1; n <= 12; n++) await holder.acquire(`order:${n}`, { ttl: '10m' });
      const callers = [1, 2, 3].map(async (n) => waiter.run('order:1', () => n, { wait: '1m' }));
      const imports = [dashboard({ actions: true, taskActions: true, by: () => 'ann' })];
      const { url } = await fixture.server({ lock: { connection }, imports });

      const page = await openLocks(browser, `${url}/locks`);
      await page.getByRole('heading', { name: '12 locks held · 3 callers waiting' }).waitFor();
      await page.getByRole('searchbox').fill('order:1');
      await page.keyboard.press('Enter');
      expect(await textOf(page.getByRole('table', { name: 'Queue' }).getByRole('rowheader'))).toMatch(/ 3 callers$/);
      await page.getByRole('button', { name: 'Release the lock of' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).click();
      expect(await Promise.all(callers)).toEqual([1, 2, 3]);
      await page.getByText('Nobody holds this lock.').waitFor();

      await page.getByRole('link', { name: 'Tasks' }).click();
      await page.getByRole('button', { name: 'Pause report' }).click();
      await page.getByRole('button', { name: 'Pause the task' }).click();
      await rowOf(page, 'report').getByText('by ann').waitFor();
      expect(await holder.listTasks()).toMatchObject([{ pause: { by: 'ann' } }]);
    });
  });
});
