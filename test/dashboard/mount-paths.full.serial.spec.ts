import { describe, expect, test } from '@jest/globals';
import { VersioningType, type INestApplication } from '@nestjs/common';
import { NestFixture, PLATFORMS } from '../nest/support/nest-fixture.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { describeWithBrowser } from './support/browser.js';
import { dashboard } from './support/dashboard-app.js';
import { lockOnHost, openLocks, textOf } from './support/locks-page.js';
import { RewritingProxy } from './support/rewriting-proxy.js';

/** A place where the page may be mounted. */
interface Place {
  readonly what: string;
  /** Its address in the browser. */
  readonly path: string;
  readonly configure?: (app: INestApplication) => void;
  /** How a proxy in front of the application changes the path. */
  readonly proxy?: { readonly from: string; readonly to: string };
}

const withPrefix = (app: INestApplication): void => void app.setGlobalPrefix('api');
const withVersions = (app: INestApplication): void =>
  void app.setGlobalPrefix('api').enableVersioning({ type: VersioningType.URI, defaultVersion: '1' });

const PLACES: readonly Place[] = [
  { what: 'with a trailing slash', path: '/locks/' },
  { what: 'under a global prefix and a version', path: '/api/v1/locks', configure: withVersions },
  { what: 'behind a proxy that strips a path', path: '/tools/locks/', proxy: { from: '/tools/', to: '/' } },
  {
    what: 'behind a proxy that adds a path',
    path: '/locks',
    configure: withPrefix,
    proxy: { from: '/', to: '/api/' },
  },
];

describeWithRedis('The dashboard', () => {
  const fixture = NestFixture.use();

  describeWithBrowser('in a browser', (browser) => {
    describe.each(PLATFORMS)('on %s', (platform) => {
      test.each(PLACES)('loads, updates live and releases a lock $what', async ({ path, configure, proxy }) => {
        const app = await fixture.server({ platform, imports: [dashboard({ actions: true })], configure });
        let { url } = app;
        if (proxy) {
          const front = await RewritingProxy.start({ target: url, ...proxy });
          fixture.closeLater(async () => front.close());
          ({ url } = front);
        }
        await lockOnHost(fixture, 'order:7');
        const page = await openLocks(browser, `${url}${path}#/lock/order%3A7`);
        await page.getByRole('button', { name: 'Release the lock of web-2 (pid 411)' }).click();
        await page.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).click();
        expect(await textOf(page.locator('.outcome', { hasText: /./ }))).toContain('The lock was taken from web-2');
        expect(await fixture.isLocked('order:7')).toBe(false);
      });
    });
  });
});
