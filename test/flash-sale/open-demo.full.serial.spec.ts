import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Child } from '../../testkit/child.ts';
import { root } from '../../testkit/run.mjs';
import { describeWithBrowser } from '../dashboard/support/browser.js';
import { describeWithServers } from '../support/servers/redis.js';
import { authorize, execute } from './support/swagger-ui.js';

const DEMO_TIMEOUT_MS = 300_000;

describeWithServers('The demo with --open', () => {
  let demo: Child;
  let url = '';

  beforeAll(async () => {
    // With BROWSER, the desktop's browser stays closed.
    const env = { PATH: process.env.PATH, HOME: process.env.HOME, BROWSER: 'true' };
    demo = new Child(process.execPath, ['scripts/demo/index.ts', '--open'], { cwd: root, env });
    [, url = ''] = await demo.printed(/its routes at (\S+)/, DEMO_TIMEOUT_MS);
  }, DEMO_TIMEOUT_MS);

  afterAll(() => demo?.stop());

  describeWithBrowser('at /api', (browser) => {
    test('accepts the suggested order and deduction, and asks for no SQL', async () => {
      const page = await browser.newPage();
      await page.goto(url);
      await page.getByText('enter a user id, such as 7').waitFor();
      expect(await page.getByText('INSERT INTO').count()).toBe(0);
      await authorize(page, 7);
      expect(await execute(page, 'SeckillController_buy')).toBe('201');
      expect(await execute(page, 'StockController_deduct')).toBe('200');
    });

    test(
      "orders the voucher that the sale's page shows at first, and shows it again after a burst",
      async () => {
        const [sale, api] = [await browser.newPage(), await browser.newPage()];
        await sale.goto(new URL('/', url).href);
        await sale.getByRole('heading', { name: /^Voucher 1: \d sold · 9\d left$/ }).waitFor();
        await api.goto(url);
        await sale.getByRole('button', { name: 'Start the burst' }).click();
        await sale.getByText('has stopped after its 15 s').waitFor({ timeout: 60_000 });
        await sale.getByText(/= 2,000, the initial stock$/).waitFor({ timeout: 60_000 });
        await authorize(api, 1);
        expect(await execute(api, 'SeckillController_buy')).toBe('201');
        await sale.getByRole('heading', { name: /^Voucher 1: \d sold · 9\d left$/ }).waitFor();
      },
      DEMO_TIMEOUT_MS,
    );
  });

  describeWithBrowser("on the sale's page", (browser) => {
    test('shows a node that is killed just before a restart of Redis as gone, until it is back', async () => {
      const page = await browser.newPage();
      await page.goto(new URL('/', url).href);
      const kill = page.getByRole('button', { name: 'Kill node-2' });
      await kill.click();
      await page.getByRole('button', { name: 'Restart Redis' }).click();
      await page.getByRole('row').filter({ hasText: 'node-2' }).getByText('gone').waitFor();
      expect(await page.getByRole('log').innerText()).not.toContain('node-2 has restarted');
      await kill.waitFor({ timeout: 50_000 });
    });
  });
});
