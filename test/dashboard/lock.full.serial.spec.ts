import { expect, test } from '@jest/globals';
import type { Locator, Page, Request } from 'playwright-core';
import { NestFixture } from '../nest/support/nest-fixture.js';
import type { TestServer } from '../nest/support/test-server.js';
import { rejection } from '../support/assertions/outcomes.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { dailyTask } from '../support/workloads/daily-task.js';
import { describeWithBrowser } from './support/browser.js';
import { dashboard } from './support/dashboard-app.js';
import { lockOnHost, openLocks, textOf, untilCount } from './support/locks-page.js';

const ORDER = '/locks#/lock/order%3A7';

describeWithRedis('The page of one lock', () => {
  const fixture = NestFixture.use();

  describeWithBrowser('in a browser', (browser) => {
    const start = async (actions = true): Promise<TestServer> => fixture.server({ imports: [dashboard({ actions })] });

    const table = (page: Page, name: string): Locator => page.getByRole('table', { name }).locator('tbody tr');

    test('shows its holder, its queue and its events', async () => {
      const { url, locks } = await start();
      await locks.run('order:7', () => undefined);
      await lockOnHost(fixture, 'order:7', { heldMs: 240_000 });
      const waiting = locks.run('order:7', () => 'done', { wait: '1m' });
      const page = await openLocks(browser, `${url}/locks`);
      await page.getByRole('rowheader').getByRole('link', { name: 'order:7' }).click();
      await page.getByRole('heading', { level: 1, name: 'order:7' }).waitFor();
      expect(await textOf(page.locator('.verdict', { hasText: '1 caller' }))).toBe(
        'Held by web-2 (pid 411) for 4 minutes. At least 1 caller is waiting for it.',
      );
      expect(await textOf(table(page, 'Holders'))).toMatch(/^web-2 \(pid 411\) 4m .*since .* Release…$/);
      expect(await textOf(table(page, 'Queue'))).toMatch(new RegExp(`^1 .*\\(pid ${process.pid}\\) .* Remove…$`));
      const events = page.getByRole('region', { name: 'What happened' }).getByRole('listitem');
      await untilCount(events, 2);
      expect(await textOf(events.first())).toMatch(/ Released after \d+ms .* fencing token \d+$/);
      await locks.forceRelease('order:7');
      expect(await waiting).toBe('done');
      // The view stays when the lock is free, since the user may be waiting for that.
      await page.locator('.verdict', { hasText: 'Nobody holds this lock.' }).waitFor();
      await untilCount(events, 4);
    });

    test('says in Chinese why a lock was lost', async () => {
      const { url, locks } = await start();
      await locks.acquire('order:7', { ttl: '2s', renew: false });
      const page = await openLocks(browser, url + ORDER, { locale: 'zh-CN' });
      expect(await textOf(page.locator('.timeline .bad'))).toMatch(/已丢失，持有了 .*：租约在续期之前已到期 /);
    });

    test('does not show stale details when the user returns to it', async () => {
      const { url } = await start();
      await lockOnHost(fixture, 'order:7');
      const page = await openLocks(browser, url + ORDER);
      await page.getByText('The queue in Redis is empty.').waitFor();
      await fixture.redis.del(fixture.redisKey('order:7'));
      await page.getByRole('link', { name: 'Locks' }).click();
      await page.getByText('Nobody holds a lock right now.').waitFor();
      // The server doesn't respond yet.
      await page.route(/&lock=/, () => {});
      await page.goBack();
      await page.getByRole('heading', { name: 'order:7' }).waitFor();
      expect(await textOf(page.locator('.verdict'))).toBe('Connecting…');
    });

    test('force-releases the lock after confirmation, and the next caller gets it', async () => {
      const { url, locks } = await start();
      await lockOnHost(fixture, 'order:7');
      let end = (): void => {};
      const waiting = locks.run('order:7', async () => new Promise<void>((resolve) => (end = resolve)), { wait: '1m' });
      const page = await openLocks(browser, url + ORDER);
      const release = page.getByRole('button', { name: 'Release the lock of web-2 (pid 411)' });
      const dialog = page.getByRole('dialog', { name: 'Take the lock away from web-2 (pid 411)?' });

      await release.click();
      expect(await textOf(dialog)).toContain('two callers may work at the same time');
      await dialog.getByRole('button', { name: 'Cancel' }).click();
      await dialog.waitFor({ state: 'hidden' });
      expect(await fixture.redis.hkeys(fixture.redisKey('order:7'))).toEqual([expect.stringMatching(/^web-2-411-/)]);

      await release.click();
      await dialog.getByRole('button', { name: 'Release the lock' }).click();
      await dialog.waitFor({ state: 'hidden' });
      expect(await textOf(page.locator('.outcome'))).toMatch(
        /^The lock was taken from web-2 \(pid 411\)\. Its process couldn’t be notified/,
      );
      const next = table(page, 'Holders').filter({ hasText: `(pid ${process.pid})` });
      expect(await textOf(next)).toContain('Release…');
      end();
      await waiting;
    });

    test('stops saying that the lock was taken from a process once that holds it again', async () => {
      const { url, locks } = await start();
      await locks.acquire('order:7', { reentrant: false });
      const page = await openLocks(browser, url + ORDER);
      await page.getByRole('button', { name: 'Release the lock of' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).click();
      const [outcome, free] = [page.locator('.outcome'), page.getByText('Nobody holds this lock.')];
      await free.waitFor();
      expect(await textOf(outcome)).toMatch(/^The lock was taken from/);
      const again = await locks.acquire('order:7', { reentrant: false });
      await page.getByText('Held by').waitFor();
      expect(await outcome.innerText()).toBe('');
      await again.release();
      await free.waitFor();
      expect(await outcome.innerText()).toBe('');
    });

    test('labels the candidates of an election, and a waiter that has died', async () => {
      const { url } = await start(false);
      await lockOnHost(fixture, 'order:7');
      const queue = `${fixture.redisKey('order:7')}:queue`;
      await fixture.redis
        .multi()
        .zadd(queue, 1, `web-3-412-${'0'.repeat(32)}#1`)
        .pexpire(queue, 600_000)
        .exec();
      fixture.client().elect('order:7', { onElected: () => undefined });
      const page = await openLocks(browser, url + ORDER);
      expect(await textOf(page.locator('.verdict', { hasText: 'candidate' }))).toMatch(
        /^Held by [^.]*\. 1 candidate stands by to become the leader\.$/,
      );
      await untilCount(table(page, 'Queue'), 2);
      expect(await table(page, 'Queue').locator('th .second').allInnerTexts()).toEqual([
        'not listening, may have stopped',
        'candidate',
      ]);
    });

    test.each([1_025, 20_000])('says that a key of %i bytes is too long', async (bytes) => {
      const { url } = await start();
      const page = await openLocks(browser, `${url}/locks#/lock/${'k'.repeat(bytes)}`);
      expect(await textOf(page.locator('.verdict'))).toContain('A key has at most 1,024 bytes.');
    });

    test("says that a holder had already left, and does not release the next holder's lock", async () => {
      const { url } = await start();
      await lockOnHost(fixture, 'order:7');
      const page = await openLocks(browser, url + ORDER);
      await page.getByRole('button', { name: 'Release the lock of web-2 (pid 411)' }).click();
      await fixture.redis.del(fixture.redisKey('order:7'));
      const next = await fixture.lockElsewhere('order:7');
      await page.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).click();
      expect(await textOf(page.locator('.outcome', { hasText: /./ }))).toBe(
        'Nothing has changed: web-2 (pid 411) had already left.',
      );
      expect(next.signal.aborted).toBe(false);
      expect(await fixture.isLocked('order:7')).toBe(true);
    });

    /** Opens the dialog that ends a cooldown of ten minutes, and returns a function that confirms it. */
    async function offerToEndCooldown({ url, locks }: TestServer): Promise<() => Promise<string>> {
      await locks.run('order:7', () => undefined, { minHold: '10m' });
      const page = await openLocks(browser, url + ORDER);
      await page.getByRole('button', { name: 'Release…' }).click();
      return async () => {
        await page.getByRole('dialog', { name: 'End this cooldown?' }).getByRole('button', { name: 'Release' }).click();
        return textOf(page.locator('.outcome'));
      };
    }

    test('ends a cooldown, and the next caller gets the lock', async () => {
      const server = await start();
      const confirm = await offerToEndCooldown(server);
      const next = server.locks.run('order:7', () => 'done', { wait: '1m' });
      expect([await confirm(), await next]).toEqual(['The cooldown was ended.', 'done']);
    });

    test('leaves the lock to a holder that has followed the cooldown', async () => {
      const confirm = await offerToEndCooldown(await start());
      await fixture.redis.del(fixture.redisKey('order:7'));
      await fixture.lockElsewhere('order:7');
      expect(await confirm()).toMatch(/^Nothing has changed: the cooldown was over/);
      expect(await fixture.isLocked('order:7')).toBe(true);
    });

    test('leaves a cooldown that began while the dialog was open', async () => {
      const server = await start();
      const confirm = await offerToEndCooldown(server);
      await fixture.redis.del(fixture.redisKey('order:7'));
      await server.locks.run('order:7', () => undefined, { minHold: '11m' });
      expect(await confirm()).toMatch(/^Nothing has changed: the cooldown was over/);
      expect((await server.locks.inspect('order:7')).restMs).toBeGreaterThan(600_000);
    });

    test("counts a semaphore's permits in their cooldown, ends that, and says so in the history", async () => {
      const { url, locks } = await start();
      await locks.run('order:7', () => undefined, { permits: 3, minHold: '10m' });
      const page = await openLocks(browser, url + ORDER);
      expect(await textOf(page.locator('.verdict', { hasText: 'minHold' }))).toMatch(
        /^"minHold" keeps 1 permit in cooldown until .*, and 2 are free\./,
      );
      await page.getByRole('button', { name: 'Release…' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).click();
      await page.getByText('Nobody holds this lock.').waitFor();
      expect(await textOf(page.locator('.timeline .bad'))).toMatch(
        /Cooldown or hand-off ended: the lock dashboard on /,
      );
    });

    test('counts the readers that entered together, and says that a release hits them all', async () => {
      const { url, locks } = await start();
      await Promise.all(Array.from({ length: 10 }, async () => locks.acquire('order:7', { mode: 'read' })));
      const page = await openLocks(browser, url + ORDER);
      await page.locator('.verdict', { hasText: 'Held by 10 callers.' }).waitFor();
      await page.getByRole('button', { name: 'Release the lock of' }).click();
      expect(await textOf(page.getByRole('dialog'))).toContain('10 readers of that process entered together');
    });

    test("doesn't promise the lock to a writer while other readers hold it", async () => {
      const { url, locks } = await start();
      await fixture.client().acquire('order:7', { mode: 'read' });
      await locks.acquire('order:7', { mode: 'read' });
      const page = await openLocks(browser, url + ORDER);
      await page.getByRole('button', { name: 'Release the lock of' }).last().click();
      const dialog = await textOf(page.getByRole('dialog'));
      expect(dialog).toContain('1 other reader keeps the lock, so no writer gets it yet.');
      expect(dialog).not.toContain('at once');
    });

    test('ends a hand-off, and the next caller gets the lock', async () => {
      const { url, locks } = await start();
      const text = await locks.run('order:7', (lock) => lock.serialize({ keep: '10m' }));
      const next = locks.run('order:7', () => 'done', { wait: '1m' });
      const page = await openLocks(browser, url + ORDER);
      await page.getByRole('button', { name: 'Release…' }).click();
      await page.getByRole('dialog', { name: 'End this hand-off?' }).getByRole('button', { name: 'Release' }).click();
      expect([await textOf(page.locator('.outcome')), await next]).toEqual(['The hand-off was ended.', 'done']);
      expect(await rejection(locks.join(text))).toMatchObject({ code: 'LOCK_LOST' });
    });

    test("shows a process's callers as one row, and removes exactly those", async () => {
      const { url, locks } = await start();
      for (let n = 0; n < 3; n++) await fixture.client().acquire('order:7', { permits: 3 });
      const options = { permits: 3, wait: '1m' } as const;
      const fair = locks.run('order:7', () => 'done', { ...options, fair: true });
      const removed = Promise.all(Array.from({ length: 40 }, async () => rejection(locks.acquire('order:7', options))));
      const page = await openLocks(browser, url + ORDER);
      const row = table(page, 'Queue').filter({ hasText: '40 callers' });
      await row.getByRole('button').click();
      expect(await table(page, 'Queue').locator('th .second').allInnerTexts()).toEqual([
        '1 permit · 1 caller · fair',
        '1 permit · 40 callers',
      ]);
      expect(await textOf(page.getByRole('dialog'))).toContain('Its process last reported 40 callers.');
      await page.getByRole('dialog').getByRole('button', { name: 'Remove from the queue' }).click();
      expect(await removed).toMatchObject(Array(40).fill({ code: 'LOCK_BUSY' }));
      await locks.forceRelease('order:7');
      expect(await fair).toBe('done');
    });

    test("keeps a task's buttons in place while it runs", async () => {
      const { url, locks } = await fixture.server({ imports: [dashboard({ actions: true, taskActions: true })] });
      const task = dailyTask(fixture, locks, 'report');
      await locks.runTask('report');
      const page = await openLocks(browser, `${url}/locks#/lock/scheduler%3Areport`);
      const pause = page.getByRole('button', { name: 'Pause report' });
      await page.getByText('Done in').first().waitFor();
      const before = await pause.boundingBox();
      const { promise, resolve } = Promise.withResolvers<void>();
      task.work = async () => promise;
      const run = locks.runTask('report');
      await page.getByRole('heading', { name: 'Holders' }).waitFor();
      await page.getByText('Running for').waitFor();
      expect((await pause.boundingBox())?.y).toBe(before?.y);
      resolve();
      await run;
    });

    test('removes a waiting caller from the queue', async () => {
      const { url, locks } = await start();
      await lockOnHost(fixture, 'order:7');
      const removed = rejection(locks.acquire('order:7', { wait: '1m' }));
      const page = await openLocks(browser, url + ORDER);
      await page.getByRole('button', { name: /^Remove .* from the queue$/ }).click();
      const dialog = page.getByRole('dialog', { name: /^Remove .* from the queue\?$/ });
      await dialog.getByRole('button', { name: 'Remove from the queue' }).click();
      expect(await removed).toMatchObject({ code: 'LOCK_BUSY' });
      expect(await textOf(page.locator('.outcome', { hasText: /./ }))).toMatch(/ have left the queue\.$/);
      await page.getByText('The queue in Redis is empty.').waitFor();
      expect(await fixture.isLocked('order:7')).toBe(true);
    });

    test('leaves the lock to a waiter that acquired it while the dialog was open', async () => {
      const { url, locks } = await start();
      const first = await fixture.lockElsewhere('order:7');
      const waiting = locks.acquire('order:7', { wait: '1m' });
      const page = await openLocks(browser, url + ORDER);
      await page.getByRole('button', { name: /^Remove .* from the queue$/ }).click();
      await first.release();
      await using second = await waiting;
      await page.getByRole('dialog').getByRole('button', { name: 'Remove from the queue' }).click();
      expect(await textOf(page.locator('.outcome', { hasText: /./ }))).toMatch(
        /^Nothing has changed: .* was no longer waiting\.$/,
      );
      expect(second.held).toBe(true);
    });

    test('says in the dialog why nothing was released', async () => {
      const { url } = await start();
      await lockOnHost(fixture, 'order:7');
      const page = await openLocks(browser, url + ORDER);
      await page.getByRole('button', { name: 'Release the lock of' }).click();
      await page.route('**/locks?', async (route) =>
        route.fulfill({ status: 403, json: { message: 'You may not do that.' } }),
      );
      await page.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).click();
      const alert = page.getByRole('dialog').getByRole('alert').filter({ hasText: /./ });
      expect(await textOf(alert)).toBe('That didn’t work: You may not do that.');
      expect(await browser.takeProblems()).toEqual([expect.stringContaining('status of 403')]);
    });

    test('aborts a request that hangs when the user cancels, and says that the outcome is unknown', async () => {
      const { url } = await start();
      await lockOnHost(fixture, 'order:7');
      const page = await openLocks(browser, url + ORDER);
      await page.route('**/locks?', () => {});
      await page.getByRole('button', { name: 'Release the lock of' }).click();
      const dialog = page.getByRole('dialog');
      const isPost = (request: Request): boolean => request.method() === 'POST';
      await Promise.all([
        page.waitForRequest(isPost),
        dialog.getByRole('button', { name: 'Release the lock' }).click(),
      ]);
      await Promise.all([
        page.waitForEvent('requestfailed', isPost),
        dialog.getByRole('button', { name: 'Cancel' }).click(),
      ]);
      expect(await textOf(page.locator('.outcome', { hasText: /./ }))).toMatch(/^The outcome is unknown.*try again\.$/);
    });

    test('has no buttons if it is read-only', async () => {
      const { url, locks } = await start(false);
      await lockOnHost(fixture, 'order:7');
      const waiting = rejection(locks.acquire('order:7', { wait: '1m' }));
      const page = await openLocks(browser, url + ORDER);
      await untilCount(table(page, 'Queue'), 1);
      expect(await page.getByRole('button').count()).toBe(0);
      expect(await page.getByRole('columnheader', { name: 'Action' }).count()).toBe(0);
      const [[member = '']] = [await fixture.redis.zrange(`${fixture.redisKey('order:7')}:queue`, 0, -1)];
      await locks.forceRelease('order:7', { member });
      expect(await waiting).toMatchObject({ code: 'LOCK_BUSY' });
    });
  });
});
