import { expect, jest, test } from '@jest/globals';
import type { Page } from 'playwright-core';
import { coreOf } from '../../libs/redis-lock/src/client/core-of.js';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { dailyTask } from '../support/workloads/daily-task.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { deferred } from '../support/time/wait-for.js';
import { describeWithBrowser } from './support/browser.js';
import { dashboard } from './support/dashboard-app.js';
import { openLocks, rowOf, textOf } from './support/locks-page.js';

type Actions = Record<'forceRelease' | 'pause', (...args: unknown[]) => Promise<unknown>>;

/** What the page can say only while it can read Redis. */
const CLAIMS = /\d+ locks? held|No long waits|Nobody|0 of 0|Held by|The queue is empty/;

describeWithRedisServer('While Redis is down, the dashboard page', () => {
  const fixture = NestFixture.use();

  describeWithBrowser('in a browser', (browser) => {
    const untilHeadline = async (page: Page, name: string): Promise<void> =>
      page.getByRole('heading', { level: 1, name }).waitFor();

    async function start() {
      const redis = await fixture.ownRedis();
      const server = await fixture.server({
        imports: [dashboard({ actions: true, taskActions: true })],
        lock: { connection: redis.url, commandTimeout: '1s' },
      });
      return { redis, locks: server.locks, url: `${server.url}/locks` };
    }

    test('shows "Locks unknown" when it is opened, with the error above the headline', async () => {
      const { redis, url } = await start();
      await redis.stop();
      const page = await openLocks(browser, url);
      expect(await textOf(page.locator('main'))).not.toMatch(CLAIMS);
      await untilHeadline(page, 'Locks unknown');
      const text = await textOf(page.locator('body'));
      expect(text).toMatch(/Could not list the locks in Redis.*Locks unknown/);
      expect(text).not.toMatch(CLAIMS);
      await page.evaluate(`location.hash = '#/lock/order%3A7'`);
      await page.getByText('its holders and waiters are unknown').waitFor();
    });

    test.each([
      ['lock', '#/lock/order%3A7', 'Release the lock', 'forceRelease'],
      ['task', '#/tasks', 'Pause', 'pause'],
    ] as const)('says that the outcome of an action on a %s is unknown', async (kind, hash, name, method) => {
      const { redis, locks, url } = await start();
      await locks.acquire('order:7', { ttl: '10m' });
      await locks.runTask(dailyTask(fixture, locks, 'report').name);
      const page = await openLocks(browser, url + hash);
      await page.getByRole('button', { name }).click();
      // Redis stops responding once the action has begun.
      const target = (kind === 'lock' ? locks : coreOf(locks).taskControl) as unknown as Actions;
      const act = target[method].bind(target);
      jest.spyOn(target, method).mockImplementation(async (...args: unknown[]) => {
        redis.pause();
        return act(...args);
      });
      try {
        await page.getByRole('dialog').getByRole('button', { name }).click();
        expect(await textOf(page.locator('.outcome', { hasText: /./ }))).toContain(
          `The outcome is unknown: the action may still take effect. Check the ${kind} before you try again. (`,
        );
      } finally {
        redis.resume();
      }
      expect(await browser.takeProblems()).toEqual([expect.stringContaining('status of 503')]);
    });

    test.each([
      ['#/lock/order%3A7', /^释放/],
      ['#/tasks', /^暂停/],
    ])('refuses an action at %s if Redis is already down, and gives the reason in Chinese', async (hash, name) => {
      const { redis, locks, url } = await start();
      await locks.acquire('order:7', { ttl: '10m' });
      await locks.runTask(dailyTask(fixture, locks, 'report').name);
      const page = await openLocks(browser, url + hash, { locale: 'zh-CN' });
      await page.getByRole('button', { name }).click();
      await redis.stop();
      const banner = await textOf(page.locator('.failure', { hasText: 'ECONNREFUSED' }));
      expect(banner).toMatch(/^出现问题： 无法列出 Redis 中的锁：连不上 Redis.*。（.*connect ECONNREFUSED [\d.:]+）$/);
      await page.getByRole('dialog').getByRole('button', { name }).click();
      expect(await textOf(page.locator('dialog .problem', { hasText: /./ }))).toMatch(/^没有成功：连不上 Redis/);
      expect(await browser.takeProblems()).toEqual([expect.stringContaining('status of 424')]);
    });

    test('greys out the tasks and the activity, and claims neither a running time nor a next tick', async () => {
      const { redis, locks, url } = await start();
      const [report, end] = [dailyTask(fixture, locks, 'report'), deferred()];
      await locks.pauseTask(dailyTask(fixture, locks, 'cleanup').name);
      report.work = async () => end.promise;
      const run = locks.runTask('report');
      const open = async (hash: string): Promise<Page> => openLocks(browser, url + hash);
      const pages = [await open('#/tasks'), await open('#/lock/scheduler%3Areport')];
      const [list, activity] = [await open(''), await open('#/activity')];
      const untilCurrent = async (): Promise<void> => {
        for (const page of pages)
          await page.locator('.tasks:not(.stale)', { hasText: /in 1\dh.*Running for/s }).waitFor();
        await list.locator('.alerts:not(.stale)').waitFor();
        await activity.locator(':not(.stale) > .plots').waitFor();
      };
      await untilCurrent();

      redis.pause();
      try {
        for (const page of pages) {
          const row = page.locator('.tasks.stale').getByRole('row').filter({ hasText: 'report' });
          expect(await textOf(row)).toMatch(/ Unknown [\d:]+ · Running when last seen /);
        }
        await pages[0]?.getByText('The page can’t read the tasks right now.').waitFor();
        await list.locator('.alerts.stale').waitFor();
        await activity.locator('.stale > .plots').waitFor();
      } finally {
        redis.resume();
      }
      await untilCurrent();
      end.resolve();
      await run;
    });

    test("counts another process's failed calls once Redis is back, and says since when it has all figures", async () => {
      const { redis, url } = await start();
      const other = await fixture.server({ imports: [dashboard()], lock: { connection: redis.url } });
      const page = await openLocks(browser, `${url}#/activity`);
      await page.getByText('the figures are complete since').waitFor();
      await redis.kill();
      await Promise.allSettled(
        Array.from({ length: 40 }, async (_, n) => other.locks.acquire(`order:${n}`, { wait: 200 })),
      );
      await page.getByText('The figures may be incomplete').waitFor();
      await redis.start();
      const row = rowOf(page, 'order:<>').filter({ hasText: /Unavailable\s*40/ });
      expect(await textOf(row)).toMatch(/^order:<> 0 0 – – 0 0 0 40$/);
      await page.getByText('the figures are complete since').waitFor();
    });

    test('stops showing stale data as current, in every view, until Redis is back', async () => {
      const { redis, locks, url } = await start();
      await locks.acquire('order:7', { ttl: '10m' });
      const open = async (hash: string): Promise<Page> => openLocks(browser, url + hash);
      const [list, lock, processes] = [await open(''), await open('#/lock/order%3A7'), await open('#/processes')];
      const untilKnown = async (): Promise<void> => {
        await untilHeadline(list, '1 lock held');
        await lock.getByText('The queue is empty').waitFor();
        await processes.getByRole('link', { name: 'order:7' }).waitFor();
      };
      await untilKnown();

      redis.pause();
      try {
        await untilHeadline(list, 'Locks unknown');
        await lock.getByText('its holders and waiters are unknown').waitFor();
        await processes.getByText('Unknown').first().waitFor();
        for (const page of [list, lock, processes]) expect(await textOf(page.locator('main'))).not.toMatch(CLAIMS);
        expect(
          await list
            .locator('table.stale')
            .filter({ has: rowOf(list, 'order:7') })
            .count(),
        ).toBe(1);
      } finally {
        redis.resume();
      }
      await untilKnown();
      expect(await list.getByText('Could not list').count()).toBe(0);
    });
  });
});
