import { expect, test } from '@jest/globals';
import type { Page } from 'playwright-core';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { describeWithBrowser } from './support/browser.js';
import { dashboard } from './support/dashboard-app.js';
import { lockOnHost, openLocks, textOf, untilLive } from './support/locks-page.js';

/** Every tab of a headless browser is visible, so a test pretends. */
const hide = (hidden: boolean): string => `
  Object.defineProperty(document, 'hidden', { value: ${hidden}, configurable: true });
  document.dispatchEvent(new Event('visibilitychange'))`;

describeWithRedis('The dashboard in more tabs than a browser has connections', () => {
  const fixture = NestFixture.use();

  describeWithBrowser('in a browser', (browser) => {
    test('loads in each, takes an action, and keeps all of them up to date', async () => {
      const { url } = await fixture.server({ imports: [dashboard({ actions: true })] });
      await lockOnHost(fixture, 'order:7');
      const address = `${url}/locks#/lock/order%3A7`;
      const first = await openLocks(browser, address);
      await first.evaluate(hide(true));
      const tabs: Page[] = [first];
      while (tabs.length < 7) {
        const tab = await first.context().newPage();
        await tab.goto(address);
        await untilLive(tab);
        tabs.push(tab);
      }
      await first.evaluate(hide(false));
      await first.getByRole('button', { name: 'Release the lock of' }).click();
      await first.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).click();
      expect(await textOf(first.locator('.outcome', { hasText: /./ }))).toContain('The lock was taken');
      for (const tab of tabs) {
        await tab.getByText('Nobody holds this lock.').waitFor();
        expect(await tab.locator('.banner').count()).toBe(0);
      }
    });
  });
});
