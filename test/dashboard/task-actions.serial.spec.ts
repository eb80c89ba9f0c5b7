import { expect, test } from '@jest/globals';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { dailyTask } from '../support/workloads/daily-task.js';
import { rejection } from '../support/assertions/outcomes.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { describeWithBrowser } from './support/browser.js';
import { dashboard } from './support/dashboard-app.js';
import { lockOnHost, openLocks, rowOf, textOf, untilCount } from './support/locks-page.js';

const PHONE = { width: 390, height: 780 };

describeWithRedis('An operator on call', () => {
  const fixture = NestFixture.use();

  describeWithBrowser('in a browser', (browser) => {
    /** An app with a task whose last tick has failed, and one that is fine. */
    async function start(taskActions = true) {
      const { url, locks } = await fixture.server({
        imports: [dashboard({ actions: true, taskActions, by: () => 'ann' })],
      });
      const [broken, fine] = [dailyTask(fixture, locks, 'invoices'), dailyTask(fixture, locks, 'cleanup')];
      broken.work = () => Promise.reject(new TypeError('<img src=x> is not a row'));
      await rejection(locks.runTask('invoices', { tick: broken.lastTick }));
      broken.work = () => undefined;
      await locks.runTask('cleanup');
      return { url: `${url}/locks`, locks, broken, fine };
    }

    test.each([
      ['desktop', { width: 1280, height: 800 }],
      ['phone', PHONE],
    ])('sees a failure on the front page, and reruns the failed tick, on a %s', async (_, viewport) => {
      const { url, broken } = await start();
      const page = await openLocks(browser, url, { viewport });
      const alert = page.getByRole('list', { name: 'Tasks that need attention' }).getByRole('listitem');
      expect(await textOf(alert)).toMatch(/^invoices ⚠ Failed after .* TypeError: <img src=x> is not a row$/);
      expect(await page.title()).toBe('(1) Locks');
      await alert.getByRole('link').click();
      const row = rowOf(page, 'invoices');
      // The next tick is 11 to 12 hours after the test's start.
      expect(await textOf(row.filter({ hasText: broken.schedule }))).toMatch(
        /in (10h 59m|1[12]h).*TypeError: <img src=x>/,
      );
      expect(await rowOf(page, 'cleanup').count()).toBe(0);
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(viewport.width);

      await row.getByRole('button', { name: 'Run invoices' }).click();
      expect(broken.ticks).toHaveLength(1);
      await page.getByRole('dialog').getByRole('button', { name: 'Run the task' }).click();
      expect(await textOf(row.filter({ hasText: 'Done in' }))).toMatch(/The run was started on .* started by ann/);
      expect(broken.ticks).toEqual([broken.lastTick, broken.lastTick]);
      await page.getByRole('link', { name: 'Locks', exact: true }).click();
      await page.locator('.verdict').waitFor();
      expect(await alert.count()).toBe(0);
    });

    test('finds the task with exactly the typed name before a failing one, and opens it with Enter', async () => {
      const { url, locks } = await start();
      await locks.runTask(dailyTask(fixture, locks, 'voices').name);
      const page = await openLocks(browser, `${url}#/tasks`);
      await page.getByRole('searchbox').fill('voices');
      await page.getByText('2 of 3').waitFor();
      expect(await page.getByRole('rowheader').getByRole('link').allInnerTexts()).toEqual(['voices', 'invoices']);
      await page.keyboard.press('Enter');
      await page.getByRole('heading', { level: 1, name: 'scheduler:voices' }).waitFor();
    });

    test('pauses a task for the night, and resumes it', async () => {
      const { url, locks } = await start();
      const page = await openLocks(browser, `${url}#/tasks`, { viewport: PHONE });
      const dialog = page.getByRole('dialog');
      const pause = async () => (await locks.listTasks()).find(({ name }) => name === 'cleanup')?.pause;
      await page.getByRole('button', { name: 'Pause cleanup' }).click();
      expect(await textOf(dialog)).toContain('The pause applies to all nodes');
      await dialog.getByRole('button', { name: 'Cancel' }).click();
      expect(await pause()).toBeUndefined();

      await page.getByRole('button', { name: 'Pause cleanup' }).click();
      await dialog.getByRole('combobox', { name: 'Duration' }).selectOption('8 hours');
      await dialog.getByRole('button', { name: 'Pause the task' }).click();
      expect(await textOf(rowOf(page, 'cleanup').filter({ hasText: 'Paused until' }))).toContain('by ann');
      const { since = 0, until = 0 } = (await pause()) ?? {};
      expect(Math.round((until - since) / 60_000)).toBe(480);
      await page.getByRole('link', { name: 'Locks', exact: true }).click();
      await page
        .getByRole('listitem')
        .filter({ hasText: 'Paused until' })
        .getByRole('link', { name: 'cleanup' })
        .click();

      await page.getByRole('button', { name: 'Resume cleanup' }).click();
      await dialog.getByRole('button', { name: 'Resume the task' }).click();
      await rowOf(page, 'cleanup').getByText('Resumed by ann').waitFor();
      expect(await pause()).toBeUndefined();
    });

    test.each(['Pause', 'Resume'])('cannot %s over a pause that was made while the dialog was open', async (action) => {
      const { url, locks } = await start();
      if (action === 'Resume') await locks.pauseTask('cleanup', { by: 'bob', until: '1h' });
      const page = await openLocks(browser, `${url}#/tasks`);
      await page.getByRole('button', { name: `${action} cleanup` }).click();
      if (action === 'Pause') await page.getByRole('combobox', { name: 'Duration' }).selectOption('1 hour');
      const { pause } = await locks.pauseTask('cleanup', { by: 'eve' });
      await page.getByRole('button', { name: `${action} the task` }).click();
      const row = rowOf(page, 'cleanup').filter({ hasText: 'by eve' });
      expect(await textOf(row.locator('.outcome'))).toBe(
        'Nothing has changed: eve has paused the task in the meantime.',
      );
      expect((await locks.listTasks()).find(({ name }) => name === 'cleanup')?.pause).toEqual(pause);
    });

    test('is no longer told of an action once somebody else has undone or repeated it', async () => {
      const { url, locks } = await start();
      const page = await openLocks(browser, `${url}#/tasks`);
      const outcome = rowOf(page, 'cleanup').locator('.outcome', { hasText: /./ });
      const steps = [
        ['Run', /^The run was started/, async () => locks.runTask('cleanup')],
        ['Pause', /^The task was paused/, async () => locks.resumeTask('cleanup')],
        ['Resume', /^The task was resumed/, async () => locks.pauseTask('cleanup')],
      ] as const;
      for (const [action, words, elsewhere] of steps) {
        if (action === 'Resume') await locks.pauseTask('cleanup');
        await page.getByRole('button', { name: `${action} cleanup` }).click();
        await page.getByRole('button', { name: `${action} the task` }).click();
        expect(await textOf(outcome)).toMatch(words);
        await waitFor(async () => !(await fixture.isLocked('scheduler:cleanup')));
        await elsewhere();
        await untilCount(outcome, 0);
      }
    });

    test("finds a task's runs behind its name, with no English on the Chinese page", async () => {
      const { url, locks } = await fixture.server({ imports: [dashboard({ taskActions: true })] });
      const guarded = locks.guard('poll', () => undefined, { every: '1h' });
      await guarded();
      const page = await openLocks(browser, `${url}/locks#/tasks`, { locale: 'zh-CN' });
      await page.getByRole('link', { name: 'poll' }).click();
      await page.getByRole('heading', { level: 1, name: 'scheduler:poll' }).waitFor();
      await page.getByRole('button', { name: '暂停 poll' }).click();
      await page.getByRole('button', { name: '暂停任务' }).click();
      const row = await textOf(rowOf(page, 'poll').filter({ hasText: '任务已暂停' }).filter({ hasText: '锁仪表盘' }));
      expect(row).toMatch(/每 3600000 毫秒.* 由 \S+ 上的锁仪表盘 于 .*完成，用时/);
    });

    test('is told in Chinese that no node can run a task', async () => {
      const { url } = await fixture.server({ imports: [dashboard({ taskActions: true })] });
      const gone = fixture.client();
      await gone.runTask(dailyTask(fixture, gone, 'report').name);
      await gone.close();
      const page = await openLocks(browser, `${url}/locks#/tasks`, { locale: 'zh-CN' });
      await page.getByRole('button', { name: '运行 report' }).click();
      await page.getByRole('button', { name: '运行任务' }).click();
      expect(await textOf(page.locator('dialog .problem'))).toMatch(/^没有成功：拥有这个任务的节点都不在线。/);
      expect(await browser.takeProblems()).toEqual([expect.stringContaining('status of 400')]);
    });

    test('sees overdue and hung tasks on the front page, and is warned before releasing one', async () => {
      const { url } = await fixture.server({ imports: [dashboard({ actions: true })] });
      const at = Date.now() - 3.5 * 3_600_000;
      const declared = { at, schedule: '0 * * * * UTC', nextTick: at + 3_600_000 };
      const hung = { at, tick: at, failed: false, host: 'web-2', pid: 411 };
      await lockOnHost(fixture, 'scheduler:export');
      for (const [name, runs] of Object.entries({ billing: [], export: [hung] })) {
        const record = JSON.stringify({ schedule: '', since: 0, tick: at, runs, declared });
        await fixture.redis.set(`${fixture.prefix}:{scheduler:${name}}:answer`, record, 'PX', 600_000);
      }
      const page = await openLocks(browser, `${url}/locks`);
      const alerts = page.getByRole('list', { name: 'Tasks that need attention' });
      expect(await textOf(alerts)).toMatch(/^billing ⚠ Was due .* export ⚠ Still running, past the tick of /);
      expect(await textOf(page.locator('.verdict'))).toBe('⚠ 2 tasks need attention.');
      await page.getByRole('link', { name: 'scheduler:export' }).click();
      await page.getByRole('button', { name: /^Release the lock of/ }).click();
      expect(await textOf(page.getByRole('dialog'))).toContain('its next attempt or tick may start beside the run');
    });

    test('sees an error if the task is busy', async () => {
      const { url, fine } = await start();
      await fixture.lockElsewhere('scheduler:cleanup');
      const page = await openLocks(browser, `${url}#/tasks`);
      await page.getByRole('button', { name: 'Run cleanup' }).click();
      await page.getByRole('button', { name: 'Run the task' }).click();
      expect(await textOf(page.locator('dialog .problem', { hasText: /./ }))).toContain('Nothing was started');
      expect(fine.ticks).toHaveLength(1);
    });

    test('has no buttons for tasks where only forced releases are allowed, and sees failures first', async () => {
      const page = await openLocks(browser, `${(await start(false)).url}#/tasks`);
      await untilCount(page.getByRole('rowheader'), 2);
      expect(await page.getByRole('rowheader').getByRole('link').allInnerTexts()).toEqual(['invoices', 'cleanup']);
      expect(await page.getByRole('main').getByRole('button').count()).toBe(0);
      expect(await textOf(page.locator('.hint'))).toContain('set “taskActions”');
    });
  });
});
