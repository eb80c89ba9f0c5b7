import { once } from 'node:events';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, test } from '@jest/globals';
import { describeWithBrowser } from '../dashboard/support/browser.js';
import { openLocks, textOf } from '../dashboard/support/locks-page.js';
import { PageStream } from '../dashboard/support/page-stream.js';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { cli } from './support/cli.js';
import { RunningProgram } from './support/running-program.js';

const REFUSAL = 'Open the address that the command has printed.\n';
const NOWHERE = 'redis://127.0.0.1:1';

describeWithRedisServer('The dashboard command', () => {
  const fixture = LockFixture.use();

  async function serve(
    args: readonly string[] = [],
    redis = fixture.server.url,
  ): Promise<RunningProgram & { url: string }> {
    const common = ['--port', '0', '--json', '--url', redis, '--prefix', fixture.prefix];
    const program = RunningProgram.start(['dashboard', ...common, ...args]);
    fixture.closeLater(() => program.kill());
    return Object.assign(program, JSON.parse(await program.line()) as { url: string });
  }

  async function watch(url: string): Promise<PageStream> {
    const stream = await PageStream.open(`${url}?stream`);
    fixture.closeLater(() => stream.close());
    return stream;
  }

  /** Sends a request like a browser that has opened the page under this host name. */
  async function send(url: string, host: string, method = 'GET'): Promise<{ status: number; body: string }> {
    const headers = { host, 'content-type': 'application/json', 'sec-fetch-site': 'same-origin' };
    const outgoing = request(url, { method, headers });
    outgoing.end(method === 'POST' ? JSON.stringify({ action: 'release', key: 'order:7' }) : undefined);
    const [response] = (await once(outgoing, 'response')) as [import('node:http').IncomingMessage];
    return { status: response.statusCode ?? 0, body: await text(response) };
  }

  test('shows the holders, and is read-only by default', async () => {
    await fixture.client().acquire('order:7');
    const { url } = await serve();
    const { host } = new URL(url);
    expect((await send(url, host)).body).toMatch(/^<!doctype html>/);
    const page = await watch(url);
    const lock = await page.until('a lock appears', ({ locks }) => locks?.changed[0]);
    expect(lock).toMatchObject({ key: 'order:7', holders: [{ pid: process.pid }] });
    expect(await send(url, host, 'POST')).toEqual({ status: 403, body: expect.stringContaining('read-only') });
    expect(await fixture.isFree('order:7')).toBe(false);
  });

  test('force-releases locks with --actions', async () => {
    await fixture.client().acquire('order:7');
    const { url } = await serve(['--actions']);
    expect(await send(url, new URL(url).host, 'POST')).toMatchObject({ status: 200 });
    expect(await fixture.isFree('order:7')).toBe(true);
  });

  test('responds only to the host names of this machine', async () => {
    await fixture.client().acquire('order:7');
    const { url } = await serve(['--actions']);
    const { port } = new URL(url);
    for (const name of ['localhost', 'LOCALHOST', '127.0.0.1', '[::1]']) {
      expect(await send(url, `${name}:${port}`)).toMatchObject({ status: 200 });
    }
    for (const host of [`evil.example:${port}`, `localhost.evil.example:${port}`, 'localhost', 'localhost:1']) {
      const refused = { status: 403, body: REFUSAL };
      expect(await send(url, host)).toEqual(refused);
      expect(await send(url, host, 'POST')).toEqual(refused);
    }
    expect(await fixture.isFree('order:7')).toBe(false);
  });

  test('gives nothing at any other path, and has a new address each time', async () => {
    await fixture.client().acquire('order:7');
    const [{ url }, other] = await Promise.all([serve(['--actions']), serve()]);
    const { origin, host, pathname } = new URL(url);
    expect(pathname).toMatch(/^\/[0-9a-f-]{36}\/$/);
    const paths = ['/', `${pathname}x`, pathname.slice(0, -2), `/x${pathname}`, new URL(other.url).pathname];
    for (const path of paths) {
      for (const query of ['', '?stream', '?file=html', `?${pathname}`])
        expect(await send(origin + path + query, host)).toEqual({ status: 403, body: REFUSAL });
      expect(await send(origin + path, host, 'POST')).toEqual({ status: 403, body: REFUSAL });
    }
    expect(await fixture.isFree('order:7')).toBe(false);
  });

  describeWithBrowser('in a browser', (browser) => {
    test('loads at its printed address, updates live and releases a lock', async () => {
      const page = await openLocks(browser, (await serve(['--actions'])).url);
      await page.getByText('Nobody holds a lock right now.').waitFor();
      expect(await page.evaluate('document.styleSheets[0].cssRules.length')).toBeGreaterThan(0);
      await fixture.client().acquire('order:7');
      await page.getByRole('rowheader').getByRole('link', { name: 'order:7' }).click();
      await page.getByRole('heading', { level: 1, name: 'order:7' }).waitFor();
      await page.getByRole('button', { name: /^Release the lock of/ }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Release the lock' }).click();
      expect(await textOf(page.locator('.outcome', { hasText: /./ }))).toContain('The lock was taken from');
      expect(await fixture.isFree('order:7')).toBe(true);
    });

    test('loads without its last slash, and says that its address has changed after a restart', async () => {
      const first = await serve();
      const page = await openLocks(browser, first.url.slice(0, -1));
      await first.end();
      await serve(['--port', new URL(first.url).port]);
      expect(await textOf(page.locator('.banner', { hasText: 'has changed' }))).toBe(
        'The address of this page has changed. The command prints a new address each time it starts. After a restart, open that one.',
      );
      const problems = await browser.takeProblems();
      expect(problems.filter((problem) => !/ERR_CONNECTION_REFUSED|status of 403/.test(problem))).toEqual([]);
    });
  });

  test.each(['SIGINT', 'SIGTERM', 'SIGHUP'] as const)('exits on %s while pages are open', async (signal) => {
    const program = await serve();
    const streams = [await watch(program.url), await watch(program.url)];
    await Promise.all(streams.map(async (each) => each.until('the stream has started', ({ setup }) => setup)));
    expect(await program.end(signal)).toBe(0);
    await Promise.all(streams.map(async (each) => each.ended));
    expect(program.stderr).toBe('');
  });

  test('serves the page while Redis is unreachable, and reports the outage', async () => {
    const program = await serve([], NOWHERE);
    const page = await watch(program.url);
    expect(await page.until('it has a problem', ({ problems }) => problems?.[0]?.message)).toContain(
      'Redis is unreachable',
    );
    expect(await program.end()).toBe(0);
    expect(program.stderr).toMatch(
      /^warning: \[REDIS_UNREACHABLE\] Redis is unreachable, .* ECONNREFUSED 127\.0\.0\.1:1\n$/,
    );
  });

  test.each([
    ['a wrong password', ['--user', 'nobody'], /^error: Redis rejected the password/],
    [
      'a port that is not a number',
      ['--port', 'http'],
      /^error: --port must be a number from 0 to 65535\nUse --port 7420/,
    ],
  ])('exits with 2 for %s', async (_, args, says) => {
    const program = ['dashboard', '--port', '0', '--url', fixture.server.url, ...args];
    const { code, stdout, stderr } = await cli(program, { REDIS_PASSWORD: 'hunter2' });
    expect(stderr).toMatch(says);
    expect([code, stdout]).toEqual([2, '']);
  });

  test('exits with 2 if the port is taken, and says what to do', async () => {
    const { port } = new URL((await serve()).url);
    const { code, stderr } = await cli(['dashboard', '--port', port, '--url', fixture.server.url]);
    expect(stderr).toBe(
      `error: Port ${port} is already in use\nChoose another port, or use --port 0 to pick a free one.\n`,
    );
    expect(code).toBe(2);
  });
});
