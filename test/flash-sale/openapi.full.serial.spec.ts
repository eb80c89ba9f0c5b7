import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { OpenAPIObject } from '@nestjs/swagger';
import { AppConfig } from '../../apps/flash-sale/src/config/app-config.js';
import { Child } from '../../testkit/child.ts';
import { Cleanup } from '../../testkit/cleanup.ts';
import { describeWithBrowser } from '../dashboard/support/browser.js';
import { describeWithMariadb } from '../support/servers/redis.js';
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

  test('has an example for every parameter, except for the id of an order that must exist', () => {
    const parameters = routes().flatMap((route) => route.parameters ?? []);
    const withoutExample = parameters.filter((parameter) => !JSON.stringify(parameter).includes('"example"'));
    const explained = { name: 'id', description: expect.stringContaining('Order a voucher first') };
    expect(withoutExample).toMatchObject([explained, explained, explained]);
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

    test("orders the voucher that the sale's page shows, also if there are several", async () => {
      await node(0).newVoucher({ stock: 5 });
      await node(0).newVoucher({ stock: 30 });
      const page = await browser.newPage();
      await page.goto(`${url}/api`);
      await authorize(page, 8);
      expect(await execute(page, 'SeckillController_buy')).toBe('201');
      await page.getByRole('link', { name: 'Sale', exact: true }).first().click();
      await page.getByRole('heading', { name: '1 sold · 29 left' }).waitFor();
    });

    test("remembers Authorize during a visit to the sale's page", async () => {
      await node(0).newVoucher();
      const page = await browser.newPage();
      await page.goto(`${url}/api`);
      await authorize(page, 9);
      await page.getByRole('link', { name: 'Sale', exact: true }).first().click();
      await page.getByText(/^Live from /).waitFor();
      await page.getByRole('link', { name: 'API' }).click();
      expect(await execute(page, 'SeckillController_buy')).toBe('201');
      expect(await node(0).orders.countBy({ userId: 9 })).toBe(1);
    });

    test.each(['/api', '/api/'])('has its own title at %s, and links to the other pages', async (path) => {
      const page = await browser.newPage();
      await page.goto(url + path);
      const links = page.getByRole('navigation', { name: 'Pages' }).getByRole('link');
      const targets = await Promise.all(['Sale', 'Locks'].map((name) => links.getByText(name).getAttribute('href')));
      expect([await page.title(), ...targets]).toEqual(['Flash sale API', `${url}/`, `${url}/locks`]);
    });

    test('names Authorize to a user who has skipped it, and says which routes check no order', async () => {
      const page = await browser.newPage();
      await page.goto(`${url}/api`);
      expect(await execute(page, 'SeckillController_buyIntercepted')).toBe('400');
      await page.locator('.live-responses-table').getByText('click Authorize at /api').waitFor();
      expect(await browser.takeProblems()).toEqual([expect.stringContaining('400')]);
      for (const group of ['Labels', 'Payments'])
        await page.locator(`#operations-tag-${group}`).getByText('accepts any order id').waitFor();
    });

    test('fits on a phone, also with a response', async () => {
      const page = await browser.newPage({ viewport: { width: 390, height: 780 }, isMobile: true });
      await page.goto(`${url}/api`);
      await execute(page, 'RatesController_read');
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390);
    });
  });
});
