import { expect, test } from '@jest/globals';
import { startNodes } from '../../testkit/topologies/index.ts';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { describeWithBrowser } from './support/browser.js';
import { dashboard } from './support/dashboard-app.js';
import { openLocks } from './support/locks-page.js';

describeWithRedisServer('The dashboard page on Redlock', () => {
  const fixture = NestFixture.use();

  /** Starts three servers, and two apps on them. */
  async function start() {
    const servers = await startNodes(3);
    fixture.closeLater(async () => Promise.all(servers.map(async (server) => server.stop())));
    const lock = { connection: undefined, nodes: servers.map(({ url }) => url), nodeTimeout: '5s' } as const;
    const startApp = async () => fixture.server({ lock, imports: [dashboard({ actions: true, taskActions: true })] });
    return { servers, app: await startApp(), other: await startApp() };
  }

  describeWithBrowser('in a browser', (browser) => {
    test.each([3, 2])('counts each lock once, and releases one, with %d of 3 servers up', async (up) => {
      const { servers, app, other } = await start();
      for (const server of servers.slice(up)) await server.kill();
      for (let n = 1; n <= 12; n++) await other.locks.acquire(`order:${n}`, { ttl: '10m' });
      const callers = [1, 2, 3].map(async (n) => app.locks.run('order:1', () => n, { wait: '1m' }));

      const page = await openLocks(browser, `${app.url}/locks`);
      await page.getByRole('heading', { name: '12 locks held · 3 callers waiting' }).waitFor();
      await page.getByRole('searchbox').fill('order:1');
      await page.keyboard.press('Enter');
      await page.getByRole('button', { name: 'Release the lock of' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).click();
      expect(await Promise.all(callers)).toEqual([1, 2, 3]);
      await page.getByText('Nobody holds this lock.').waitFor();
    });

    test('runs a task, and offers no pause, which would need a record', async () => {
      const { app } = await start();
      let runs = 0;
      const report = app.locks.guard('report', () => void runs++, { every: '1h' });
      fixture.closeLater(() => void report);

      const page = await openLocks(browser, `${app.url}/locks#/tasks`);
      await page.getByRole('button', { name: 'Run report' }).click();
      await page.getByRole('dialog').getByRole('button', { name: /^Run/ }).click();
      await waitFor(() => runs > 0);
      expect(await page.getByRole('button', { name: 'Pause report' }).count()).toBe(0);
      expect(runs).toBe(1);
    });
  });
});
