import { expect, test } from '@jest/globals';
import { Injectable, UnauthorizedException, type CanActivate, type ExecutionContext } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { dailyTask } from '../support/workloads/daily-task.js';
import { describeWithBrowser } from './support/browser.js';
import { dashboard } from './support/dashboard-app.js';
import { openLocks, rowOf } from './support/locks-page.js';

const ANN = { httpCredentials: { username: 'ann', password: 'secret' } };

/** Basic authentication, as in the manual. The browser has to add it to the page's stream and actions by itself. */
@Injectable()
class LoginGuard implements CanActivate {
  password = 'secret';

  canActivate(context: ExecutionContext): boolean {
    const http = context.switchToHttp();
    if (http.getRequest<FastifyRequest>().headers.authorization === `Basic ${btoa(`ann:${this.password}`)}`)
      return true;
    void http.getResponse<FastifyReply>().header('www-authenticate', 'Basic realm="Locks"');
    throw new UnauthorizedException();
  }
}

describeWithRedis('The dashboard page in a Fastify app with a guard', () => {
  const fixture = NestFixture.use();

  async function start(guard = new LoginGuard()) {
    const imports = [dashboard({ guards: [guard], actions: true, taskActions: true, by: () => 'ann' })];
    return fixture.server({ platform: 'fastify', imports });
  }

  describeWithBrowser('in a browser', (browser) => {
    test.each(['/locks', '/locks/'])('stays live at %s, releases a lock and pauses a task', async (path) => {
      const { url, locks } = await start();
      await locks.runTask(dailyTask(fixture, locks, 'report').name);
      const page = await openLocks(browser, url + path, ANN);
      const held = await fixture.lockElsewhere('order:7');

      await rowOf(page, 'order:7').getByRole('link').first().click();
      await page.getByRole('button', { name: 'Release the lock of' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).click();
      await page.getByText('Nobody holds this lock.').waitFor();
      expect(await held.release()).toBe('lost');

      await page.getByRole('link', { name: 'Tasks' }).click();
      await page.getByRole('button', { name: 'Pause report' }).click();
      await page.getByRole('button', { name: 'Pause the task' }).click();
      await rowOf(page, 'report').getByText('by ann').waitFor();
      expect(await locks.listTasks()).toMatchObject([{ pause: { by: 'ann' } }]);
    });

    test('shows nothing to a visitor with the wrong password', async () => {
      const { url } = await start();
      const page = await browser.newPage({ httpCredentials: { username: 'ann', password: 'guess' } });
      const response = await page.goto(`${url}/locks`);
      expect(await response?.json()).toEqual({ statusCode: 401, message: 'Unauthorized' });
      expect(await browser.takeProblems()).toEqual([expect.stringContaining('401')]);
    });

    test('releases nothing once the password has changed, although the page is still open', async () => {
      const guard = new LoginGuard();
      const { url } = await start(guard);
      const held = await fixture.lockElsewhere('order:7');
      const page = await openLocks(browser, `${url}/locks#/lock/order%3A7`, ANN);
      await page.getByRole('button', { name: 'Release the lock of' }).click();
      guard.password = 'changed';
      const response = page.waitForResponse((each) => each.request().method() === 'POST');
      await page.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).click();
      expect((await response).status()).toBe(401);
      await page.getByRole('dialog').getByRole('alert').getByText('Unauthorized').waitFor();
      expect(await held.release()).toBe('released');
      expect(await browser.takeProblems()).toEqual([expect.stringContaining('401')]);
    });
  });
});
