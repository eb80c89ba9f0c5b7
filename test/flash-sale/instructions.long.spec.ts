import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Child } from '../../testkit/child.ts';
import { Cleanup } from '../../testkit/cleanup.ts';
import { createDatabase, type Database } from '../../testkit/sale/database.ts';
import { startMariadb, startRedis } from '../../testkit/servers/index.ts';
import { readPage } from '../docs/pages.js';
import { describeWithMariadb, describeWithServers, newRedis } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { useNodes } from './support/use-nodes.js';

const REPO = join(import.meta.dirname, '../..');
const COMPILE_TIMEOUT_MS = 300_000;
const ALREADY_INSTALLED = [
  '@nestjs/common',
  '@nestjs/core',
  '@nestjs/platform-express',
  '@types/node',
  'rxjs',
  'nestjs-redis-lock',
];
const MAIN = `
import { NestFactory } from '@nestjs/core';
import { StarterModule } from './starter.module.js';
const app = await NestFactory.create(StarterModule);
await app.listen(0, '127.0.0.1');
console.log('Listening on', await app.getUrl());`;

const fromPage = (pattern: RegExp): string => readPage('docs/example-app.md').match(pattern)?.join('\n') ?? '';

async function shell(script: string, cwd?: string): Promise<string> {
  return (await promisify(execFile)('bash', ['-ec', script], { cwd, env: { ...process.env, REPO } })).stdout;
}

/** Builds an Express app that can import only the files and packages that the page names. */
async function buildCopy(folder: string): Promise<void> {
  mkdirSync(join(folder, 'src'));
  await shell(fromPage(/^cp .*/gm), folder);
  const packages = (await shell(`echo ${fromPage(/(?<=^npm install ).*/gm)}`)).replace(/@\d+|\n/g, '').split(' ');
  for (const name of [...ALREADY_INSTALLED, ...packages]) {
    const link = join(folder, 'node_modules', name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(REPO, 'node_modules', name), link);
  }
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ type: 'module' }));
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ extends: join(REPO, 'tsconfig.base.json') }));
  writeFileSync(join(folder, 'src/main.ts'), MAIN);
  await shell('node "$REPO"/node_modules/typescript/bin/tsc --declaration >&2', folder);
}

describeWithServers("A new app with the modules that the example's page says to copy", () => {
  const cleanup = new Cleanup();
  let database: Database;
  let redisUrl: string;
  let app: Child;
  let url: string | undefined;

  beforeAll(async () => {
    const folder = mkdtempSync(join(tmpdir(), 'copied-app-'));
    cleanup.add(() => rmSync(folder, { recursive: true }));
    await buildCopy(folder);
    const [redis, mariadb] = await Promise.all([startRedis(), startMariadb()]);
    cleanup.add(() => Promise.all([redis.stop(), mariadb.stop()]));
    database = await createDatabase(mariadb.url, 'copied', cleanup);
    redisUrl = redis.url;
    const env = { REDIS_URL: redisUrl, DATABASE_URL: database.url, ADMIN_PASSWORD: 'secret' };
    app = new Child(process.execPath, ['src/main.js'], { cwd: folder, env });
    cleanup.add(() => app.stop());
    [, url] = await app.printed(/Listening on (\S+)\n/);
  }, COMPILE_TIMEOUT_MS);

  afterAll(() => cleanup.run());

  async function post(path: string, body = {}): Promise<unknown> {
    const headers = { 'content-type': 'application/json' };
    return (await fetch(`${url}${path}`, { method: 'POST', headers, body: JSON.stringify(body) })).json();
  }

  test('reports a pending order, and processes it', async () => {
    await database.rows("INSERT INTO voucher_order (id, userId, voucherId) VALUES ('1', 7, 1)");
    await waitFor(async () => (await (await fetch(`${url}/report`)).text()).includes('"pendingOrders":1'));
    expect(await post('/orders/1/process')).toMatchObject({ id: '1', status: 'completed' });
    await app.printed(/Charged user 7 for order:1/);
  });

  test('deducts stock, and validates the quantity', async () => {
    const redis = newRedis(redisUrl);
    cleanup.add(() => redis.disconnect());
    await redis.set('flash-sale:product:1', 10);
    expect(await post('/stock/1/deduct', { quantity: -1 })).toMatchObject({ statusCode: 400 });
    expect(await post('/stock/1/deduct', { quantity: 3 })).toEqual({ stock: 7 });
  });

  test("says so if a body isn't JSON", async () => {
    const response = await fetch(`${url}/stock/1/deduct`, { method: 'POST', body: new URLSearchParams('quantity=2') });
    expect(await response.text()).toContain('must be JSON');
  });

  test('sells one voucher to a user who orders twice at once', async () => {
    await database.rows(
      /INSERT INTO seckill_voucher[^`]+/.exec(readPage('apps/flash-sale/src/starter.module.ts'))?.[0] ?? '',
    );
    const buy = async (): Promise<number> =>
      (await fetch(`${url}/voucher-order/seckill/1`, { method: 'POST', headers: { 'x-user-id': '8' } })).status;
    expect(new Set(await Promise.all([buy(), buy()]))).toEqual(new Set([201, 400]));
  });

  test("asks for the admin's password", async () => {
    expect(await post('/report')).toMatchObject({ statusCode: 401 });
  });
});

describeWithMariadb("The requests on the example's page", () => {
  const { node } = useNodes(1);

  test("each create an order when run right after the page's SQL for a new voucher", async () => {
    const requests = fromPage(/^.*curl .*/gm).replace(/http:\/\/[^/]+/g, await node(0).app.getUrl());
    await node(0).vouchers.query(fromPage(/INSERT INTO seckill_voucher[^']+/g));
    expect((await shell(requests)).match(/"orderId"/g)).toHaveLength(2);
  });
});
