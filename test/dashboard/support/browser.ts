import { afterAll, afterEach, beforeAll } from '@jest/globals';
import { chromium, type Browser, type BrowserContext, type BrowserContextOptions, type Page } from 'playwright-core';
import { findChromium } from '../../../testkit/servers/index.ts';
import { describeIf } from '../../support/servers/redis.js';

const args = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  // An unexpected request never leaves this machine, and fails in the same way everywhere.
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost, EXCLUDE *.localhost',
];

const REPORT_VIOLATIONS = `addEventListener('securitypolicyviolation', ({ effectiveDirective, blockedURI }) =>
  console.error('violation of ' + effectiveDirective + ': ' + blockedURI))`;

/**
 * A `describe` whose tests open pages in Chromium. Put it inside the `describe` with the server's fixture, so that
 * pages close before their server does and report no connection errors.
 */
export function describeWithBrowser(title: string, tests: (browser: TestBrowser) => void): void {
  describeIf(findChromium() !== undefined, 'chromium')(title, () => tests(TestBrowser.use()));
}

/**
 * One Chromium for the tests of a `describe`. A test fails on any page problem that it hasn't taken with
 * `takeProblems`.
 */
export class TestBrowser {
  private browser: Browser | undefined;
  private readonly contexts: BrowserContext[] = [];
  private readonly problems: string[] = [];

  static use(): TestBrowser {
    const browser = new TestBrowser();
    beforeAll(async () => {
      browser.browser = await chromium.launch({ executablePath: findChromium(), args });
    });
    afterEach(async () => browser.endTest());
    afterAll(async () => browser.browser?.close());
    return browser;
  }

  /**
   * Opens an isolated, empty page. The first host that it requests is its home, and requests to other hosts count as
   * problems. `page.context().newPage()` opens another tab.
   *
   * @param options such as `colorScheme`, `locale`, `viewport` and `reducedMotion`
   */
  async newPage(options: BrowserContextOptions = {}): Promise<Page> {
    if (!this.browser) throw new Error('The browser runs in tests of describeWithBrowser() only');
    const context = await this.browser.newContext(options);
    this.contexts.push(context);
    // Shorter than the test's timeout, so that a failure says what the test was waiting for.
    context.setDefaultTimeout(20_000);
    await this.watch(context);
    return context.newPage();
  }

  /**
   * What went wrong in the pages of this test: errors on the console, uncaught exceptions, violations of the content
   * security policy, and requests to other hosts. The test doesn't fail for them any more.
   */
  async takeProblems(): Promise<string[]> {
    const pages = this.contexts.flatMap((context) => context.pages());
    // A round trip to each page flushes its pending reports. It fails on a page that is closed or navigating.
    await Promise.allSettled(pages.map(async (page) => page.evaluate(() => new Promise((done) => setTimeout(done)))));
    return this.problems.splice(0);
  }

  /** Closes the pages of the test. */
  async endTest(): Promise<void> {
    const problems = await this.takeProblems();
    await Promise.all(this.contexts.splice(0).map(async (context) => context.close()));
    this.problems.length = 0;
    if (problems.length > 0) throw new Error(`The page had problems:\n${problems.join('\n')}`);
  }

  private async watch(context: BrowserContext): Promise<void> {
    let home: string | undefined;
    context.on('console', (message) => {
      const { url } = message.location();
      // Chromium requests the favicon at unpredictable times, which would make tests flaky.
      if (message.type() !== 'error' || url.endsWith('/favicon.ico')) return;
      this.problems.push(`console: ${message.text()} (${url})`);
    });
    context.on('weberror', (error) => this.problems.push(`uncaught: ${String(error.error())}`));
    context.on('request', (request) => {
      const { host } = new URL(request.url());
      home ??= host;
      if (host && host !== home) this.problems.push(`other host: ${request.url()}`);
    });
    await context.addInitScript({ content: REPORT_VIOLATIONS });
  }
}
