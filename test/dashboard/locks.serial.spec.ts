import { expect, test } from '@jest/globals';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { describeWithRedis, describeWithRedisServer, newRedis } from '../support/servers/redis.js';
import { describeWithBrowser } from './support/browser.js';
import { dashboard } from './support/dashboard-app.js';
import { lockOnHost, openLocks, rowOf, textOf, untilCount } from './support/locks-page.js';
import { PageStream } from './support/page-stream.js';

/** Names that would alter the page if it treated them as markup, and the text around them if it didn't escape them. */
const EVIL = {
  key: `<img src=x onerror=alert(1)>"'\`&amp;<script>alert(2)</script>\u001b[31m\n\u202Egnp.exe`,
  host: '<b>web\u202E',
};
const SHOWN = {
  key: String.raw`<img src=x onerror=alert(1)>"'${'`'}&amp;<script>alert(2)</script>\x1b[31m\n\u202egnp.exe`,
  holder: String.raw`<b>web\u202e (pid 411)`,
};

/** The last piece of text in a holder's host, and whether it lies within the visible part of that name. */
const END_OF_HOST = `{
  const [host, range] = [document.querySelector('.names bdi'), document.createRange()];
  range.selectNode([...host.childNodes].findLast(({ nodeName }) => nodeName === '#text'));
  ({ text: range.toString(), isShown: range.getBoundingClientRect().right <= host.getBoundingClientRect().right });
}`;

describeWithRedis('The list of locks', () => {
  const fixture = NestFixture.use();

  describeWithBrowser('in a browser', (browser) => {
    test('names the lock with long waits at the top, and updates live', async () => {
      const { url, locks } = await fixture.server({ imports: [dashboard()] });
      await lockOnHost(fixture, 'order:7', { heldMs: 240_000 });
      const calm = await fixture.lockElsewhere('report');
      const page = await openLocks(browser, `${url}/locks`);
      await page.getByRole('heading', { level: 1, name: '2 locks held · no caller queued' }).waitFor();
      expect(await textOf(page.locator('.verdict:not(.trouble)'))).toBe('No long waits.');
      const waiting = locks.run('order:7', () => 'done', { wait: '1m' });
      const verdict = await textOf(page.locator('.verdict.trouble'));
      expect(verdict).toBe(
        '⚠ order:7 has been held for 4 minutes by web-2 (pid 411), and at least 1 caller is waiting for it.',
      );
      expect(await page.title()).toBe('(1) Locks');
      expect(await textOf(rowOf(page, 'order:7'))).toMatch(/^order:7 order:<> ⚠ ≥1 .* web-2 \(pid 411\) for 4m/);
      await calm.release();
      await page.getByRole('heading', { name: '1 lock held · at least 1 caller waiting' }).waitFor();
      await locks.forceRelease('order:7');
      expect(await waiting).toBe('done');
      expect(await textOf(page.locator('.nothing'))).toBe('Nobody holds a lock right now.');
    });

    test('says how long each lease lasts, once its holder has confirmed it', async () => {
      const { url } = await fixture.server({ imports: [dashboard()] });
      await lockOnHost(fixture, 'order:7');
      await lockOnHost(fixture, 'order:8', { confirmed: false });
      const page = await openLocks(browser, `${url}/locks`);
      const leaseOf = async (key: string): Promise<string> => textOf(rowOf(page, key).getByRole('cell').nth(2));
      expect(await leaseOf('order:7')).toMatch(/^(9|10)m/);
      expect(await leaseOf('order:8')).toBe('just granted');
    });

    test('is filtered by key, template and process, and keeps the filter in its URL', async () => {
      const { url } = await fixture.server({ imports: [dashboard()] });
      await lockOnHost(fixture, 'order:7');
      await lockOnHost(fixture, 'order:8', { host: 'batch-1', pid: 5150 });
      await lockOnHost(fixture, 'cart:7:checkout');
      await lockOnHost(fixture, 'report', { host: 'batch-1' });
      const page = await openLocks(browser, `${url}/locks`);
      const keys = page.getByRole('rowheader').getByRole('link');
      await untilCount(keys, 4);
      const filter = page.getByRole('searchbox', { name: 'Filter by key, template or process' });
      const found: [string, string[]][] = [
        ['ORDER:<', ['order:7', 'order:8']],
        ['cart:<>:checkout', ['cart:7:checkout']],
        ['batch', ['order:8', 'report']],
        ['5150', ['order:8']],
        ['web-2:411', ['cart:7:checkout', 'order:7']],
        ['batch-1:5150', ['order:8']],
        ['web-2 (pid 411)', ['cart:7:checkout', 'order:7']],
        [' report ', ['report']],
      ];
      for (const [words, expected] of found) {
        await filter.fill(words);
        await untilCount(keys, expected.length);
        expect((await Promise.all((await keys.all()).map(textOf))).sort()).toEqual(expected);
      }
      await page.reload();
      await untilCount(keys, 1);
      expect(await filter.inputValue()).toBe(' report ');
      await filter.fill('nothing like it');
      expect(await textOf(page.locator('.nothing', { hasText: 'No ' }))).toBe('No lock matches the filter.');
      await filter.press('Escape');
      await untilCount(keys, 4);
    });

    test('puts an exact match of the filter first, and opens it with Enter', async () => {
      const { url } = await fixture.server({ imports: [dashboard()] });
      await Promise.all(
        Array.from({ length: 300 }, async (_, n) => lockOnHost(fixture, `order:${n + 1}`, { heldMs: n * 1_000 })),
      );
      const page = await openLocks(browser, `${url}/locks`);
      await page.getByRole('heading', { name: '300 locks held' }).waitFor();
      const filter = page.getByRole('searchbox');
      await filter.fill('order');
      await filter.press('Enter');
      await filter.fill('order:1');
      await page.getByText('111 of 300').waitFor();
      expect(await textOf(page.getByRole('rowheader').getByRole('link').first())).toBe('order:1');
      await filter.press('Enter');
      await page.getByRole('heading', { level: 1, name: 'order:1', exact: true }).waitFor();
      await page.goBack();
      await page.getByText('111 of 300').waitFor();
    });

    test('finds a lock by its exact key, although it is not among those listed', async () => {
      const { url } = await fixture.server({ imports: [dashboard()] });
      const keys = Array.from({ length: 1_001 }, (_, n) => `order:${n}:paid`);
      await Promise.all(keys.map(async (key) => lockOnHost(fixture, key)));
      const page = await openLocks(browser, `${url}/locks`);
      const stream = await PageStream.open(`${url}/locks?stream`);
      fixture.closeLater(() => stream.close());
      await stream.until('the scan has ended', ({ locks }) => locks?.more);
      const listed = new Set(stream.frames.flatMap(({ locks }) => locks?.changed.map(({ key }) => key) ?? []));
      const unlisted = keys.find((key) => !listed.has(key)) ?? '';
      const requested: string[] = [];
      page.on('request', (request) => requested.push(new URL(request.url()).search));
      await page.getByRole('searchbox').fill(unlisted);
      expect(await textOf(rowOf(page, unlisted))).toMatch(/^order:\d+:paid order:<> ≥0 web-2/);
      await page.getByRole('searchbox').fill('order:none');
      await page.getByText('No listed lock matches the filter').waitFor();
      // Behind a load balancer, a new stream would reach a server that has yet to scan.
      expect(requested.filter((query) => /stream|order/.test(query))).toEqual([]);
      await page.getByRole('searchbox').fill(unlisted);
      await page.keyboard.press('Enter');
      await page.getByRole('heading', { level: 1, name: unlisted }).waitFor();
    });

    test.each([
      ['en', 1280],
      ['zh-CN', 360],
    ])('shows the end of a long host name and all of the process ID, in %s at %i px', async (locale, width) => {
      const { url } = await fixture.server({ imports: [dashboard()] });
      await lockOnHost(fixture, 'order:7', { host: 'checkout-service-7d9f8b6c5d-x2x7k', pid: 4_194_303 });
      const page = await openLocks(browser, `${url}/locks`, { locale, viewport: { width, height: 740 } });
      const cell = rowOf(page, 'order:7').getByRole('cell').nth(1);
      await textOf(cell);
      const [outer, inner] = [await cell.boundingBox(), await cell.getByText(/^\W*pid 4194303\W$/).boundingBox()];
      expect(inner!.x + inner!.width).toBeLessThanOrEqual(outer!.x + outer!.width);
      expect(await textOf(cell)).toContain('checkout-service-7d9f8b6c5d-x2x7k');
      expect(await page.evaluate(END_OF_HOST)).toEqual({ text: 'x2x7k', isShown: true });
    });

    test('shows a hundred rows, and more on request', async () => {
      const { url } = await fixture.server({ imports: [dashboard()] });
      await Promise.all(Array.from({ length: 230 }, async (_, n) => lockOnHost(fixture, `order:${n}`)));
      const page = await openLocks(browser, `${url}/locks`);
      const keys = page.getByRole('rowheader');
      await page.getByRole('heading', { name: '230 locks held' }).waitFor();
      await untilCount(keys, 100);
      const more = page.getByRole('button', { name: 'Show 100 more' });
      await more.click();
      await untilCount(keys, 200);
      await more.click();
      await untilCount(keys, 230);
      expect(await more.count()).toBe(0);
    });

    // The browser also reports violations of the content security policy, which fail the test.
    test('shows names as text, whatever is in them', async () => {
      const { url, locks } = await fixture.server({ imports: [dashboard({ actions: true })] });
      await lockOnHost(fixture, EVIL.key, { host: EVIL.host, heldMs: 120_000 });
      const waiting = locks.run(EVIL.key, () => 'done', { wait: '1m' });
      const page = await openLocks(browser, `${url}/locks`);
      const verdict = await textOf(page.locator('.verdict.trouble'));
      expect(verdict).toContain(`${SHOWN.key} has been held for 2 minutes by ${SHOWN.holder}`);
      await page.getByRole('link', { name: 'Processes' }).click();
      await rowOf(page, SHOWN.holder).getByRole('link', { name: SHOWN.key }).click();
      expect(await textOf(page.getByRole('heading', { level: 1, name: SHOWN.key }))).toBe(SHOWN.key);
      await page.getByRole('button', { name: `Release the lock of ${SHOWN.holder}` }).click();
      const dialog = page.getByRole('dialog', { name: `Take the lock away from ${SHOWN.holder}?` });
      expect(await textOf(dialog.locator('.key'))).toBe(SHOWN.key);
      await dialog.getByRole('button', { name: 'Release the lock' }).click();
      expect(await waiting).toBe('done');
      expect(await page.locator('main :is(img, script, b)').count()).toBe(0);
    });
  });
});

describeWithRedisServer('Until a long first scan ends, the page', () => {
  const fixture = NestFixture.use();

  describeWithBrowser('in a browser', (browser) => {
    test('shows the totals and the processes that it has found so far', async () => {
      const { url: connection } = await fixture.ownRedis();
      const redis = newRedis(connection);
      fixture.closeLater(() => redis.disconnect());
      await redis.eval("for n = 1, 150000 do redis.call('set', 'cache:' .. n, '') end", 0);
      const { url, locks } = await fixture.server({ imports: [dashboard()], lock: { connection } });
      await Promise.all(Array.from({ length: 300 }, async (_, n) => locks.acquire(`order:${n}`, { ttl: '10m' })));
      const page = await openLocks(browser, `${url}/locks`);
      await page.getByRole('heading', { name: /^At least \d+ locks? held \(still looking\)$/ }).waitFor();
      await page.getByRole('link', { name: 'Processes' }).click();
      expect(await textOf(page.getByRole('cell', { name: 'order:' }))).toMatch(/^≥\d+ order:/);
    });
  });
});
