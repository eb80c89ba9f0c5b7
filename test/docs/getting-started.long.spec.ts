import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { Redis } from 'ioredis';
import { freePort, startRedis } from '../../testkit/servers/index.ts';
import { addLine, readPageApp } from '../../scripts/matrix/page-app.ts';
import { compile, generatedFiles, temporaryFolder, toJs } from './run.js';
import { describeWithRedisServer, newRedis } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';

describeWithRedisServer('the app that a newcomer builds', () => {
  let server: Awaited<ReturnType<typeof startRedis>>;
  let redis: Redis;
  const disposers: (() => Promise<unknown>)[] = [];

  beforeEach(async () => {
    server = await startRedis();
    redis = newRedis(server.url);
    disposers.push(async () => {
      redis.disconnect();
      await server.stop();
    });
  });

  afterEach(async () => {
    for (const dispose of disposers.splice(0).reverse()) await dispose();
  });

  /** Builds a `nest new` app with the README's three lines and the page's file. Returns its entry point. */
  async function build(page: string): Promise<string> {
    const folder = await temporaryFolder();
    disposers.push(async () => folder[Symbol.asyncDispose]());
    const [{ lines }, { files }] = await Promise.all([readPageApp('README.md'), readPageApp(page)]);
    expect([files.length, lines.length]).toEqual([1, 3]);
    const app = new Map([...generatedFiles(), ...files.map(([path, code]) => [`shop/${path}`, code] as const)]);
    for (const line of lines) app.set(`shop/${line.path}`, addLine(app.get(`shop/${line.path}`) ?? '', line));
    for (const [path, code] of app) await folder.write(toJs(path), compile(code));
    return join(folder.root, 'shop/src/main.js');
  }

  /** Starts a node of the app, and waits until it listens. */
  async function start(main: string) {
    const port = await freePort();
    const node = spawn(process.execPath, [main], {
      env: { ...process.env, PORT: String(port), REDIS_URL: server.url, NO_COLOR: '1', NODE_ENV: 'development' },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const exited = once(node, 'exit');
    disposers.push(async () => (node.kill('SIGKILL'), exited));
    let log = '';
    node.stdout.on('data', (chunk: Buffer) => (log += chunk.toString()));
    await waitFor(() => log.includes('successfully started'), { timeoutMs: 60_000 });
    // Nest logs that line before it listens.
    await waitFor(
      async () =>
        fetch(`http://127.0.0.1:${port}`).then(
          () => true,
          () => false,
        ),
      { timeoutMs: 60_000 },
    );
    return {
      log: () => log,
      sync: async (order: number) => fetch(`http://127.0.0.1:${port}/orders/${order}/sync`, { method: 'POST' }),
      stop: async () => (node.kill('SIGTERM'), exited),
    };
  }

  test('from README.md runs on two nodes, and never syncs one order concurrently', async () => {
    const main = await build('README.md');
    const [one, other] = await Promise.all([start(main), start(main)]);
    const first = one.sync(7);
    await waitFor(async () => (await redis.exists('lock:{order:7}')) === 1);
    expect((await other.sync(7)).status).toBe(429);
    const synced = await first;
    expect([synced.status, await synced.text()]).toEqual([
      201,
      expect.stringMatching(/^Order 7 was synced by process \d+\n$/),
    ]);
    await Promise.all([one.stop(), other.stop()]);
  });

  test('from the getting-started page replaces the file of the README, and needs no other lines', async () => {
    const [first, next] = await Promise.all(['README.md', 'docs/getting-started.md'].map(readPageApp));
    expect(next?.lines).toEqual([]);
    expect(next?.files.map(([path]) => path)).toEqual(first?.files.map(([path]) => path));
  });

  test('from docs/getting-started.md runs on two nodes, never syncs one order concurrently, and writes the report on one node', async () => {
    const main = await build('docs/getting-started.md');
    const [one, other] = await Promise.all([start(main), start(main)]);
    expect(one.log()).toContain(`OrdersController.sync: @Locked "order:<id>" { wait: '2s' }`);
    expect(one.log()).not.toContain('WARN');

    const first = one.sync(7);
    await waitFor(async () => (await redis.exists('lock:{order:7}')) === 1);
    const second = await other.sync(7);
    expect([second.status, second.headers.get('retry-after')]).toEqual([429, expect.stringMatching(/^\d+$/)]);
    expect(await second.json()).toMatchObject({ error: 'LOCK_TIMEOUT' });
    const synced = await first;
    expect([synced.status, await synced.json()]).toEqual([201, { synced: 7, by: expect.any(Number) }]);

    // The second in which each report was written. A duplicate means that a tick ran twice.
    const ticks = (): string[] =>
      [one, other].flatMap(({ log }) =>
        [...log().matchAll(/(\S+ [AP]M).+I write the report/g)].map(([, at]) => at ?? ''),
      );
    await waitFor(() => ticks().length > 0, { timeoutMs: 60_000 });
    expect(ticks()).toEqual([...new Set(ticks())]);

    expect(await Promise.all([one.stop(), other.stop()])).toEqual([
      [null, 'SIGTERM'],
      [null, 'SIGTERM'],
    ]);
  });
});
