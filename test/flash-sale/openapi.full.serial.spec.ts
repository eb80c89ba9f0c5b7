import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { OpenAPIObject } from '@nestjs/swagger';
import { AppConfig } from '../../apps/flash-sale/src/config/app-config.js';
import { Child } from '../../testkit/child.mjs';
import { Cleanup } from '../../testkit/cleanup.mjs';
import { describeWithBrowser } from '../dashboard/support/browser.js';
import { describeWithMariadb } from '../support/redis.js';
import { authorize, execute } from './support/swagger-ui.js';
import { useNodes } from './support/use-nodes.js';

const REPO = join(import.meta.dirname, '../..');
const COMPILE_TIMEOUT_MS = 300_000;

describeWithMariadb("The app after a plain `nest build` in a path that isn't ASCII, with a .env in UTF-16,", () => {
  const cleanup = new Cleanup();
  afterAll(() => cleanup.run());
  const { node } = useNodes(1);
  let folder: string;
  let url: string;
  let document: OpenAPIObject;

  async function start(root: string): Promise<string> {
    const app = new Child(process.execPath, [join(root, 'apps/flash-sale/dist/main.js')], { cwd: folder, env: {} });
    cleanup.add(() => app.stop());
    return `http://127.0.0.1:${(await app.printed(/Listening on http:\S+:(\d+)/))[1]}`;
  }

  const documentAt = async (origin: string): Promise<OpenAPIObject> =>
    (await fetch(`${origin}/api-json`)).json() as Promise<OpenAPIObject>;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'José 项目 '));
    cleanup.add(() => rmSync(folder, { recursive: true }));
    for (const name of ['apps', 'nest-cli.json', 'package.json', 'tsconfig.json', 'tsconfig.base.json']) {
      cpSync(join(REPO, name), join(folder, name), { recursive: true, filter: (path) => basename(path) !== 'dist' });
    }
    symlinkSync(join(REPO, 'node_modules'), join(folder, 'node_modules'));
    await promisify(execFile)(join(REPO, 'node_modules/.bin/nest'), ['build'], { cwd: folder });
    const { REDIS_URL, REDIS_PREFIX, DATABASE_URL } = node(0).app.get(AppConfig);
    const lines = Object.entries({ REDIS_URL, REDIS_PREFIX, DATABASE_URL, PORT: 0 }).map((entry) => entry.join('='));
    writeFileSync(join(folder, '.env'), `\ufeff${lines.join('\r\n')}`, 'utf16le');
    url = await start(folder);
    document = await documentAt(url);
  }, COMPILE_TIMEOUT_MS);

  test('has the same OpenAPI document as the usual build, with summaries and responses', async () => {
    expect(document).toEqual(await documentAt(await start(REPO)));
    expect(document.paths['/report']?.post).toMatchObject({
      summary: 'Runs the scheduled job now.',
      responses: { 201: { content: { 'application/json': { schema: { $ref: '#/components/schemas/ReportDto' } } } } },
    });
  });

  const routes = () =>
    Object.values(document.paths).flatMap(({ get, post, put }) => [get, post, put].filter((route) => !!route));

  test('gives every route a summary, a success and its refusals, in a described group, with the sale first', () => {
    const groups = document.tags?.filter(({ description }) => description).map(({ name }) => name) ?? [];
    expect(groups.slice(0, 2)).toEqual(['Sale', 'Queued sale']);
    expect(new Set(routes().flatMap(({ tags }) => tags))).toEqual(new Set(groups));
    const incomplete = routes().filter(({ summary, responses, tags }) => {
      const [success = '', ...refusals] = Object.keys(responses);
      return !summary || !success.startsWith('2') || (refusals.length === 0 && !tags?.includes('Monitoring'));
    });
    expect(incomplete).toEqual([]);
  });

  test('has an example for every parameter', () => {
    const parameters = routes().flatMap((route) => route.parameters ?? []);
    expect(parameters.length).toBeGreaterThan(0);
    for (const parameter of parameters) expect(parameter).toHaveProperty('schema.example');
  });

  describeWithBrowser('at /api', (browser) => {
    test('accepts the prefilled requests of a user who follows its introduction', async () => {
      const page = await browser.newPage();
      await page.goto(`${url}/api`);
      await page.getByText('first click Authorize').waitFor();
      await node(0).vouchers.query(await page.getByText(/^INSERT INTO/).innerText());
      const [command = '', ...args] = (await page.getByText(/^SET /).innerText()).split(' ');
      await node(0).redis.call(command, ...args);
      await authorize(page, 7);
      for (const id of [
        'SeckillController_buy',
        'QueuedController_readBooks',
        'StockController_deduct',
        'PaymentsController_onPaid',
        'LabelsController_print',
        'CatalogueController_replace',
      ]) {
        expect(`${id} ${await execute(page, id)}`).toMatch(/ 20\d$/);
      }
      expect(await node(0).orders.countBy({ userId: 7 })).toBe(1);
    });

    test('fits on a phone, also with a response', async () => {
      const page = await browser.newPage({ viewport: { width: 390, height: 780 }, isMobile: true });
      await page.goto(`${url}/api`);
      await execute(page, 'RatesController_read');
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390);
    });
  });
});
