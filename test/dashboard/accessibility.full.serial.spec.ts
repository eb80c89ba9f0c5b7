import { createRequire } from 'node:module';
import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import type { AxeResults } from 'axe-core';
import type { Page } from 'playwright-core';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { dailyTask } from '../support/workloads/daily-task.js';
import { rejection } from '../support/assertions/outcomes.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { describeWithBrowser } from './support/browser.js';
import { dashboard } from './support/dashboard-app.js';
import { lockOnHost, openLocks, textOf } from './support/locks-page.js';

const PHONE = { width: 360, height: 740 };
const LONG = 'aLongNameWithoutAnySpace'.repeat(6);
/** Each view, with a selector for the element that appears last. */
const VIEWS = {
  '#/': '.alerts ~ .locks tr.trouble',
  '#/activity': 'canvas',
  '#/processes': '.processes tbody tr',
  '#/tasks': '.tasks tbody tr',
  [`#/lock/${LONG}`]: '.members tbody tr',
  '#/lock/order%3A7': '.queue tbody tr',
};
/** The axe rules for each colour scheme. Only the contrast differs in the dark one. */
const RULES = { light: {}, dark: { runOnly: 'color-contrast' } };
const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

describeWithRedis('The accessibility of the dashboard', () => {
  const fixture = NestFixture.use();

  describeWithBrowser('in a browser', (browser) => {
    /** An application whose lock `order:7` keeps a caller waiting. */
    async function start(holder: { host?: string } = {}): Promise<string> {
      const { url, locks } = await fixture.server({ imports: [dashboard({ actions: true, taskActions: true })] });
      const task = dailyTask(fixture, locks, LONG.slice(0, 150));
      task.work = () => Promise.reject(new Error('e'.repeat(300)));
      for (let run = 0; run < 2; run++) await rejection(locks.runTask(task.name));
      await locks.pauseTask(task.name, { by: 'b'.repeat(100) });
      await lockOnHost(fixture, 'order:7', { heldMs: 240_000, ...holder });
      await lockOnHost(fixture, LONG);
      locks.run('order:7', () => undefined, { wait: '1m' }).catch(() => undefined);
      return `${url}/locks`;
    }

    async function* eachView(page: Page): AsyncGenerator<string> {
      for (const [view, last] of Object.entries(VIEWS)) {
        await page.evaluate(`location.hash = '${view}'`);
        await page.locator(last).first().waitFor();
        yield view;
      }
    }

    const background = async (page: Page): Promise<string> =>
      page.evaluate('getComputedStyle(document.body).backgroundColor');

    test('has accessible names, and enough contrast in light and dark colours', async () => {
      const page = await openLocks(browser, await start());
      await page.evaluate(AXE);
      const found: string[] = [];
      const audit = async (where: string): Promise<void> => {
        for (const [colorScheme, rules] of Object.entries(RULES)) {
          await page.emulateMedia({ colorScheme: colorScheme as keyof typeof RULES });
          const options = JSON.stringify({ ...rules, resultTypes: ['violations'], preload: false });
          const { violations } = await page.evaluate<AxeResults>(`axe.run(${options})`);
          const nodes = violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id} in ${html}`));
          found.push(...nodes.map((node) => `${where}, ${colorScheme}: ${node}`));
        }
      };
      for await (const view of eachView(page)) await audit(view);
      await page.getByRole('button', { name: 'Release the lock of' }).click();
      await audit('the dialog');
      expect(found).toEqual([]);
    });

    test("uses the system's colour scheme, or the one that the user has chosen", async () => {
      const page = await openLocks(browser, await start(), { colorScheme: 'dark' });
      const dark = await background(page);
      const colours = page.getByRole('combobox', { name: 'Colours' });
      await colours.selectOption('Light');
      const light = await background(page);
      expect([dark, light]).toEqual(['rgb(21, 23, 26)', 'rgb(250, 250, 249)']);
      await page.reload();
      await colours.waitFor();
      expect(await background(page)).toBe(light);
      await colours.selectOption('System');
      expect(await background(page)).toBe(dark);
      await page.emulateMedia({ colorScheme: 'light' });
      expect(await background(page)).toBe(light);
    });

    test('is in Chinese if the browser prefers it or the user selects it', async () => {
      const url = await start();
      const chinese = await openLocks(browser, url, { locale: 'zh-CN' });
      await chinese.getByRole('heading', { name: '2 把锁被持有 · 至少 1 个调用者在等待' }).waitFor();
      expect(await chinese.locator('html').getAttribute('lang')).toBe('zh-Hans');
      const page = await openLocks(browser, url);
      await page.getByRole('combobox', { name: 'Language' }).selectOption('简体中文');
      await page.reload();
      await page.getByRole('navigation', { name: '视图' }).getByRole('link', { name: '进程' }).click();
      expect(await textOf(page.getByRole('heading', { level: 1 }))).toBe('进程');
      await page.getByRole('combobox', { name: '语言' }).selectOption('English');
      expect(await textOf(page.getByRole('heading', { level: 1 }))).toBe('Processes');
    });

    test('fits on a phone, with everything in reach', async () => {
      const page = await openLocks(browser, await start(), { viewport: PHONE, hasTouch: true, isMobile: true });
      for await (const view of eachView(page)) {
        const width = await page.evaluate('document.documentElement.scrollWidth');
        expect([view, width]).toEqual([view, PHONE.width]);
      }
      await page.getByRole('button', { name: 'Release the lock of web-2 (pid 411)' }).tap();
      await page.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).tap();
      expect(await textOf(page.locator('.outcome', { hasText: /./ }))).toContain('The lock was taken');
      for (const view of ['Activity', 'Processes', 'Tasks', 'Locks']) {
        await page.getByRole('link', { name: view, exact: true }).tap();
        await page.locator('nav [aria-current=page]', { hasText: view }).waitFor();
      }
    });

    test('hides no lease, key or failure on a phone', async () => {
      const page = await openLocks(browser, await start(), { viewport: PHONE });
      const shown: Record<string, string> = {};
      const cutKeys = `[...document.querySelectorAll('table .key')].filter((key) => key.scrollWidth > key.clientWidth).length`;
      for await (const view of eachView(page)) {
        shown[view] = await textOf(page.locator('main table:not(.u-legend) tbody').first());
        expect([view, await page.evaluate(cutKeys)]).toEqual([view, 0]);
      }
      expect(shown).toMatchObject({
        '#/': expect.stringMatching(/ (9m|10m)/),
        '#/lock/order%3A7': expect.stringMatching(/Lease left (9m|10m)/),
        '#/processes': expect.stringContaining('not reporting'),
        '#/activity': expect.stringContaining('Timed out 0 Refused 0 Lost 0 Unavailable 0'),
      });
    });

    test("shows all of a lock's history on a phone", async () => {
      const { url, locks } = await fixture.server({ imports: [dashboard()] });
      const page = await openLocks(browser, `${url}/locks#/lock/order%3A7`, { viewport: PHONE });
      await locks.run('order:7', () => undefined);
      await page.locator('.timeline li', { hasText: 'fencing token' }).first().waitFor();
      const overflowing = `[...document.querySelectorAll('html, .timeline, .timeline *')]
        .filter((each) => each.scrollWidth > each.clientWidth).map((each) => each.tagName)`;
      expect(await page.evaluate(overflowing)).toEqual([]);
    });

    test('keeps its width however long the name of a host is', async () => {
      const page = await openLocks(browser, await start({ host: 'w'.repeat(1_000) }), { viewport: PHONE });
      for await (const view of eachView(page)) {
        const width = await page.evaluate('document.documentElement.scrollWidth');
        expect([view, width]).toEqual([view, PHONE.width]);
      }
    });

    test('needs no mouse to release a lock', async () => {
      const page = await openLocks(browser, await start());
      const focused = async (): Promise<string> =>
        page.evaluate(`document.activeElement.ariaLabel ?? document.activeElement.textContent.trim()`);
      const press = async (key: string, until: string): Promise<void> => {
        for (let times = 0; times < 5 && !(await focused()).startsWith(until); times++) await page.keyboard.press(key);
        expect(await focused()).toMatch(new RegExp(`^${until}`));
      };
      await page.getByRole('rowheader', { name: 'order:7' }).waitFor();
      await press('/', 'Filter by key');
      await page.keyboard.type('order:7');
      await press('Tab', 'order:7');
      await page.keyboard.press('Enter');
      await page.getByRole('button', { name: 'Release the lock of' }).waitFor();
      await press('Tab', 'Release the lock of web-2');
      await page.keyboard.press('Enter');
      await press('Tab', 'Cancel');
      await press('Tab', 'Release the lock');
      await page.keyboard.press('Enter');
      expect(await textOf(page.locator('.outcome', { hasText: /./ }))).toContain('The lock was taken from web-2');
      await waitFor(async () => !(await fixture.isLocked('order:7')));
    });

    test('exposes its structure to a screen reader', async () => {
      const page = await openLocks(browser, await start());
      await page.locator('.verdict.trouble').waitFor();
      expect(await page.locator('header').ariaSnapshot()).toMatchInlineSnapshot(`
        "- banner:
          - navigation "Views":
            - link "Locks":
              - /url: "#/"
            - link "Activity":
              - /url: "#/activity"
            - link "Processes":
              - /url: "#/processes"
            - link "Tasks":
              - /url: "#/tasks"
          - combobox "Language":
            - option "English" [selected]
            - option "简体中文"
          - combobox "Colours":
            - option "System" [selected]
            - option "Light"
            - option "Dark""
      `);
      expect(await page.getByRole('table').ariaSnapshot()).toMatch(
        /columnheader "Lock".*columnheader "Waiting".*rowheader "order:7 order:<>".*cell "⚠ ≥1/s,
      );
    });
  });
});
