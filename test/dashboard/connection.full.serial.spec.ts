import type { ServerResponse } from 'node:http';
import { expect, test } from '@jest/globals';
import {
  Injectable,
  UnauthorizedException,
  type CanActivate,
  type ExecutionContext,
  type INestApplication,
} from '@nestjs/common';
import type { Request, Response } from 'express';
import type { Locator, Page } from 'playwright-core';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { timed } from '../support/assertions/outcomes.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { describeWithBrowser } from './support/browser.js';
import { dashboard } from './support/dashboard-app.js';
import { lockOnHost, openLocks, rowOf, textOf, untilLive } from './support/locks-page.js';

/** Requires HTTP basic authentication. */
@Injectable()
class PasswordGuard implements CanActivate {
  canActivate(context: ExecutionContext): boolean {
    const http = context.switchToHttp();
    const expected = `Basic ${Buffer.from('ada:s3cret').toString('base64')}`;
    if (http.getRequest<Request>().headers.authorization === expected) return true;
    http.getResponse<Response>().setHeader('www-authenticate', 'Basic realm="locks"');
    throw new UnauthorizedException();
  }
}

/** Records the page's text whenever it shows a problem, however briefly. */
const WATCH_FOR_ALARMS = `(() => {
  const seen = [];
  const look = () => document.querySelector('.banner, .stale') && seen.push(document.body.innerText);
  new MutationObserver(look).observe(document.body, { subtree: true, childList: true, attributes: true });
  return seen;
})()`;

const lossOn = (page: Page): Locator => page.getByRole('alert').filter({ hasText: 'Connection lost since' });

describeWithRedis('The connection of the dashboard page', () => {
  const fixture = NestFixture.use();

  describeWithBrowser('in a browser', (browser) => {
    test.each([
      ['the browser asks for', '', { httpCredentials: { username: 'ada', password: 's3cret' } }],
      ['are in the URL', 'ada:s3cret@', {}],
    ])('works with a name and a password that %s', async (_, user, options) => {
      const server = await fixture.server({ imports: [dashboard({ guards: [PasswordGuard], actions: true })] });
      const page = await openLocks(browser, `${server.url.replace('//', `//${user}`)}/locks`, options);
      await lockOnHost(fixture, 'order:7');
      await rowOf(page, 'order:7').getByRole('link').click();
      await page.getByRole('button', { name: 'Release the lock of' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).click();
      expect(await textOf(page.locator('.outcome', { hasText: /./ }))).toContain('The lock was taken');
      expect((await server.get('/locks?stream')).status).toBe(401);
    });

    test('shows nothing from a node of another major version, and connects to one of its own', async () => {
      const server = await fixture.server({ imports: [dashboard()] });
      const page = await openLocks(browser, `${server.url}/locks`);
      const body = `data: ${JSON.stringify({ now: 1, setup: { version: '1.0.0' }, problems: ['a text'] })}\n\n`;
      await page.route(/\?stream/, async (route) => route.fulfill({ contentType: 'text/event-stream', body }));
      await page.reload();
      expect(await textOf(lossOn(page))).toContain('or the app was upgraded');
      await page.unrouteAll();
      await untilLive(page);
    });

    test('does not keep the application from closing, and reconnects to the next one', async () => {
      const first = await fixture.server({ imports: [dashboard()] });
      const pages = await Promise.all(Array.from({ length: 5 }, async () => openLocks(browser, `${first.url}/locks`)));
      const { ms } = await timed(async () => first.app.close());
      expect(ms).toBeLessThan(5_000);
      await Promise.all(pages.map(async (page) => lossOn(page).waitFor()));
      for (const page of pages) expect(await textOf(page.locator('main.stale h1'))).toBe('Locks unknown');
      const port = Number(new URL(first.url).port);
      await fixture.server({ imports: [dashboard()], port });
      await lockOnHost(fixture, 'order:7');
      await Promise.all(pages.map(async (page) => untilLive(page)));
      for (const page of pages) {
        await rowOf(page, 'order:7').waitFor();
        expect(await lossOn(page).count()).toBe(0);
      }
      // Chromium reports every attempt that has failed.
      const problems = await browser.takeProblems();
      expect(problems.filter((problem) => !problem.includes('ERR_CONNECTION_REFUSED'))).toEqual([]);
    });

    test('reconnects silently when the server ends a stream to run its guards again', async () => {
      const streams: ServerResponse[] = [];
      const configure = (app: INestApplication): void =>
        void app.use(({ url }: Request, response: Response, next: () => void) => {
          if (url.includes('?stream')) streams.push(response);
          next();
        });
      const { url } = await fixture.server({ imports: [dashboard()], configure });
      const page = await openLocks(browser, `${url}/locks`);
      const alarms = await page.evaluateHandle<string[]>(WATCH_FOR_ALARMS);
      streams[0]?.end();
      await waitFor(() => streams.length === 2, { what: 'the page has asked for another stream' });
      await lockOnHost(fixture, 'order:7');
      await rowOf(page, 'order:7').waitFor();
      expect(await alarms.jsonValue()).toEqual([]);
    });

    test('does not leak DOM nodes, however many frames arrive', async () => {
      const { url } = await fixture.server({ imports: [dashboard()] });
      const page = await openLocks(browser, `${url}/locks`);
      const devtools = await page.context().newCDPSession(page);
      const sizes: number[] = [];
      for (let round = 0; round < 3; round++) {
        const keys = Array.from({ length: 60 }, (_, n) => `round-${round}:${n}`);
        await Promise.all(keys.map(async (key) => lockOnHost(fixture, key)));
        await page.getByRole('heading', { name: '60 locks held' }).waitFor();
        await fixture.redis.del(...keys.map((key) => fixture.redisKey(key)));
        await page.getByText('Nobody holds a lock right now.').waitFor();
        await devtools.send('HeapProfiler.collectGarbage');
        sizes.push((await devtools.send('Memory.getDOMCounters')).nodes);
      }
      // The first round creates the permanent nodes. lit-html 3.3.1 to 3.3.3 leak a node for each row (lit/lit#5298).
      expect(sizes[2]).toBeLessThan((sizes[1] ?? 0) + 50);
    });
  });
});
