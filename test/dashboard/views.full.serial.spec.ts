import { expect, test } from '@jest/globals';
import { CronTime } from 'cron';
import { MemoryLockStore } from 'nestjs-redis-lock';
import type { Locator, Page } from 'playwright-core';
import type { TaskRecord } from '../../libs/redis-lock/src/client/tasks/data/task-record.js';
import { Schedule } from '../../libs/redis-lock/src/client/tasks/data/schedule.js';
import type { Figures, Frame } from '../../libs/redis-lock/src/dashboard/frames.js';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { documentedPermissions, makeUser } from '../support/servers/acl.js';
import { dailyTask } from '../support/workloads/daily-task.js';
import { rejection } from '../support/assertions/outcomes.js';
import { describeWithRedis, describeWithRedisServer } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { describeWithBrowser } from './support/browser.js';
import { dashboard } from './support/dashboard-app.js';
import { lockOnHost, openLocks, rowOf, textOf, untilCount } from './support/locks-page.js';

const HERE = `(pid ${process.pid})`;
const DAY = 86_400_000;

/** Whether a chart has any pixel that isn't grey, as its axes and its grid are. */
const HAS_COLOUR = `((chart) => {
  const canvas = document.querySelectorAll('canvas')[chart];
  const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
  return data.some((red, at) => at % 4 === 0 && data[at + 3] > 200 && Math.abs(red - data[at + 2]) > 80);
})`;

/** Records where each label of a y-axis begins on its canvas. */
const RECORD_LABELS = `{
  window.leftEdges = new Map();
  const { fillText } = CanvasRenderingContext2D.prototype;
  CanvasRenderingContext2D.prototype.fillText = function (label, x, y) {
    if (this.textAlign === 'right') leftEdges.set(label, x - this.measureText(label).width);
    fillText.call(this, label, x, y);
  };
}`;

describeWithRedis('The dashboard', () => {
  const fixture = NestFixture.use();

  describeWithBrowser('in a browser', (browser) => {
    async function open(page: Page, view: string): Promise<void> {
      const link = page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: view });
      await link.click();
      await page.getByRole('navigation').locator('[aria-current=page]', { hasText: view }).waitFor();
    }

    test('plots the activity of all templates and of one', async () => {
      const { url, locks } = await fixture.server({ imports: [dashboard()] });
      await locks.run('order:7', () => undefined);
      const held = await locks.acquire('report', { reentrant: false });
      await rejection(locks.acquire('report', { wait: 20, reentrant: false }));
      await held.release();
      const page = await openLocks(browser, `${url}/locks`);
      await open(page, 'Activity');
      const table = page.getByRole('table', { name: 'By template' });
      const row = (name: string): Locator => table.getByRole('row').filter({ hasText: name });
      // The timeout may fall into the point after that of the acquisition, and then appears later.
      await waitFor(async () => !(await textOf(row('report'))).endsWith(' 0 0 0 0'), {
        what: 'the timeout is counted',
      });
      expect(await textOf(row('report'))).toMatch(/^report 1 0 .* \/ .* 1 0 0 0$/);
      expect(await textOf(row('order:<>'))).toMatch(/^order:<> 1 0 .* 0 0 0 0$/);
      await table.getByRole('columnheader', { name: 'After waiting' }).waitFor();
      const hot = page.getByRole('table', { name: 'Most waited for' }).getByRole('link');
      expect(await textOf(hot)).toBe('report');
      await untilCount(page.locator('figure canvas'), 4);
      const picture = async (): Promise<string> => page.evaluate(`document.querySelector('canvas').toDataURL()`);
      const before = await picture();
      await page.getByRole('combobox', { name: 'Template' }).selectOption('order:<>');
      await expect(page.getByRole('combobox', { name: 'Template' }).inputValue()).resolves.toBe('order:<>');
      expect(await picture()).not.toBe(before);
      // This template has a single sample, through which no line can be drawn.
      for (const chart of [1, 2]) expect(await page.evaluate(`${HAS_COLOUR}(${chart})`)).toBe(true);
    });

    /** Opens the activity with a single point, and records the labels of the y-axes. */
    async function plot(figures: Partial<Figures>, locale: string): Promise<Page> {
      const { url } = await fixture.server({ imports: [dashboard()] });
      const page = await browser.newPage({ locale });
      const total = { acquired: 1, handedOver: 0, timedOut: 0, busy: 0, lost: 0, ...figures };
      const points = [{ at: Date.now(), total, templates: {} }];
      const templates = [{ ...total, template: 'report' }];
      const activity = { every: 3_000, keep: 100, all: true, points, templates, hotKeys: [] };
      const body = `data: ${JSON.stringify({ now: Date.now(), activity } satisfies Frame)}\n\n`;
      await page.route(/\?stream/, async (route) => route.fulfill({ contentType: 'text/event-stream', body }));
      await page.addInitScript(RECORD_LABELS);
      await page.goto(`${url}/locks#/activity`);
      return page;
    }

    test('has room for every label of an axis in Chinese', async () => {
      const page = await plot({ hold: { p50: 1_000, p99: 100_000 } }, 'zh-CN');
      await waitFor(async () => page.evaluate<boolean>(`leftEdges.has('1分钟 30秒')`), { what: 'the axis is drawn' });
      expect(await page.evaluate('[...leftEdges].filter(([, left]) => left < 0)')).toEqual([]);
    });

    test('rounds no label of an axis', async () => {
      const page = await plot({ wait: { p50: 1, p99: 1 }, hold: { p50: 1, p99: 3_800_000 } }, 'en');
      await waitFor(async () => page.evaluate<boolean>(`leftEdges.has('4')`), { what: 'the last axis is drawn' });
      expect(await page.evaluate('[...leftEdges.keys()].join(" ")')).toBe('0 0.5 1 0ms 5ms 10ms 30m 1h 2 3 4');
    });

    test('does not say again that it has paused a task when somebody else does', async () => {
      const { url, locks } = await fixture.server({ imports: [dashboard({ taskActions: true })] });
      await locks.runTask(dailyTask(fixture, locks, 'report').name);
      const page = await openLocks(browser, `${url}/locks#/tasks`);
      await page.getByRole('button', { name: 'Pause report' }).click();
      await page.getByRole('button', { name: 'Pause the task' }).click();
      await page.getByRole('button', { name: 'Resume report' }).waitFor();
      expect(await textOf(page.locator('.outcome'))).toBe('The task was paused.');
      await locks.resumeTask('report', { by: 'bob' });
      await page.getByText('Resumed by bob').waitFor();
      await locks.pauseTask('report', { by: 'eve' });
      await page.getByText('by eve').waitFor();
      expect(await page.locator('.outcome').innerText()).toBe('');
    });

    test('shows tasks as current on a custom store that cannot list its locks', async () => {
      const store = Object.defineProperty(new MemoryLockStore(), 'admin', { value: undefined });
      const { url, locks } = await fixture.server({ imports: [dashboard()], lock: { connection: undefined, store } });
      await locks.runTask(dailyTask(fixture, locks, 'report').name);
      const page = await openLocks(browser, `${url}/locks#/tasks`);
      await page.getByText('Could not list the locks').waitFor();
      expect(await textOf(page.locator('.tasks:not(.stale) tbody', { hasText: 'UTC' }))).toMatch(/ in 1\dh.* Done in /);
    });

    describeWithRedisServer('on a private Redis', () => {
      test('says that other processes cannot report if Redis refuses pub/sub', async () => {
        const server = await fixture.ownRedis();
        const rights = documentedPermissions(fixture.prefix).filter((right) => !right.startsWith('&'));
        await makeUser([server], 'locks', [...rights, '+scan']);
        const lock = { connection: { port: server.port, username: 'locks', password: 'secret' } };
        const { url } = await fixture.server({ lock, imports: [dashboard()] });
        const page = await openLocks(browser, `${url}/locks`);
        expect(await textOf(page.locator('.banner'))).toContain('other processes can’t report to this page');
        const chinese = await openLocks(browser, `${url}/locks`, { locale: 'zh-CN' });
        expect(await textOf(chinese.locator('.banner'))).toContain('其他进程无法向本页报告');
      });
    });

    test('lists the processes, with what they hold and wait for', async () => {
      const { url, locks } = await fixture.server({ imports: [dashboard()] });
      await lockOnHost(fixture, 'order:7');
      const report = await locks.acquire('report');
      const waiting = locks.run('order:7', () => 'done', { wait: '1m' });
      const page = await openLocks(browser, `${url}/locks`);
      await open(page, 'Processes');
      const other = rowOf(page, 'web-2 (pid 411)').filter({ hasText: 'order:7' });
      // Until the first scan ends, the counts are lower bounds.
      await other.filter({ hasNotText: '≥1' }).waitFor();
      expect(await textOf(other)).toBe('web-2 (pid 411) unknown (not reporting) 1 order:7 ≥0');
      const here = rowOf(page, HERE).filter({ hasText: 'report' }).filter({ hasText: 'order:7' });
      expect(await textOf(here)).toMatch(/ for \d+s 1 report 1 order:7$/);
      expect(await textOf(here.getByRole('rowheader'))).toMatch(/\) ?\d+\.\d+\.\d+/);
      await here.getByRole('link', { name: 'report' }).click();
      await page.getByRole('heading', { level: 1, name: 'report' }).waitFor();
      await report.release();
      await locks.forceRelease('order:7');
      expect(await waiting).toBe('done');
    });

    test('shows the missed ticks of a task, and the run that used up its attempts when its node died', async () => {
      const { url, locks } = await fixture.server({ imports: [dashboard()] });
      const hour = new Date(Date.now() - DAY / 2);
      const latest = hour.setUTCMinutes(0, 0, 0);
      const job = { cronTime: new CronTime(`0 ${hour.getUTCHours()} * * *`, 'UTC') };
      const dead = { tick: latest - 2 * DAY, attempt: 2 };
      const record: TaskRecord = {
        schedule: Schedule.of(job.cronTime).text,
        since: 0,
        tick: dead.tick,
        open: dead,
        lastSuccess: latest - 3 * DAY,
        runs: [{ ...dead, at: dead.tick, failed: false, host: 'web-2', pid: 411 }],
      };
      await fixture.redis.set(`${fixture.prefix}:{scheduler:export}:answer`, JSON.stringify(record), 'PX', DAY);
      const guarded = locks.guard('export', () => undefined, { attempts: 2, job: () => job });
      // The client references a task only weakly, so the test keeps it alive.
      fixture.closeLater(() => void guarded);
      const page = await openLocks(browser, `${url}/locks`);
      await open(page, 'Tasks');
      const text = await textOf(rowOf(page, 'export').filter({ hasText: 'Missed 2 ticks up to' }));
      expect(text).toContain('⚠ Abandoned · attempt 2 · no attempts left');
      expect(text).toMatch(/3d 1[23]h/);
    });
  });
});
