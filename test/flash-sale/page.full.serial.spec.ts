import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import type { AxeResults } from 'axe-core';
import { createConnection, type Connection } from 'mysql2/promise';
import type { BrowserContextOptions, HTTPCredentials, Page } from 'playwright-core';
import { TestApp } from '../../apps/flash-sale/test/test-app.js';
import type { SaleReport } from '../../apps/flash-sale/src/page/reports.js';
import { Control } from '../../scripts/demo/control.ts';
import { newSale } from '../../scripts/demo/sale.ts';
import { actions } from '../../scripts/demo/actions.ts';
import { Cleanup } from '../../testkit/cleanup.ts';
import { createDatabase, type Database } from '../../testkit/sale/database.ts';
import { startNode, type SaleNode } from '../../testkit/sale/node.ts';
import { Nodes } from '../../testkit/sale/nodes.ts';
import { startMariadb, startRedis, type MariadbServer, type RedisServer } from '../../testkit/servers/index.ts';
import { waitFor } from '../support/time/wait-for.js';
import { describeWithBrowser } from '../dashboard/support/browser.js';
import { describeWithServers, newRedis } from '../support/servers/redis.js';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

/** Returns a function that lists the texts that these elements have had together, with ` | ` between the elements. */
async function recordTexts(page: Page, selector: string): Promise<() => Promise<string[]>> {
  const texts = await page.evaluateHandle<string[]>(`{
    const texts = [];
    const record = () => {
      const text = [...document.querySelectorAll('${selector}')].map(({ textContent }) => textContent).join(' | ');
      if (text !== texts.at(-1)) texts.push(text);
    };
    record();
    new MutationObserver(record).observe(document.body, { subtree: true, childList: true });
    texts;
  }`);
  return () => texts.jsonValue();
}

describeWithServers("The sale's page", () => {
  const cleanup = new Cleanup();
  const control = new Control();
  let redis: RedisServer;
  let mariadb: MariadbServer;
  let database: Database;
  let sql: Connection;
  let env: Record<string, string>;
  let nodes: Nodes;

  beforeAll(async () => {
    mariadb = await startMariadb();
    cleanup.add(() => mariadb.stop());
    redis = await startRedis({ args: ['--appendonly', 'yes', '--appendfsync', 'always'] });
    cleanup.add(() => redis.stop());
    database = await createDatabase(mariadb.url, 'page', cleanup);
    sql = await createConnection(database.url);
    cleanup.add(() => sql.end());
    env = { REDIS_URL: redis.url, REDIS_PREFIX: 'page', DATABASE_URL: database.url };
    nodes = await Nodes.start(2, { ...env, DEMO_CONTROL_URL: await control.listen(cleanup) }, cleanup);
    // In the demo, voucher 1 belongs to the examples at /api.
    await sql.query('ALTER TABLE seckill_voucher AUTO_INCREMENT = 2');
    control.nodes = nodes.all;
    control.actions = actions(control, { nodes, database }, redis, cleanup, 2_000);
  });

  afterAll(() => cleanup.run());

  describeWithBrowser('in a browser', (browser) => {
    async function open(options?: BrowserContextOptions, [url = ''] = nodes.urls): Promise<Page> {
      const page = await browser.newPage(options);
      await page.goto(url);
      await page.getByText(/^Live from /).waitFor();
      return page;
    }

    const storyOf = (page: Page) => page.getByRole('log');
    const rowOf = (page: Page, node: string) => page.getByRole('row').filter({ hasText: node });

    /** Waits until the queue is empty, and returns what a burst's last line must say of the saved orders. */
    async function finalSales(voucherId: number): Promise<string> {
      await waitFor(async () => (await nodes.all[0]?.books(voucherId))?.reserved === 0);
      const { orders } = await database.soldOf(voucherId);
      return `It sold ${orders.toLocaleString('en')} of 2,000 vouchers`;
    }

    /** Opens the page with these reports in place of its node's, and waits until it has shown them all. */
    async function openWith(...reports: Partial<SaleReport>[]): Promise<Page> {
      const page = await browser.newPage();
      const body = reports
        .map((report) => `event: sale\ndata: ${JSON.stringify({ buttons: true, ...report })}\n\n`)
        .join('');
      await page.route('**/page/live', () => {});
      await page.route('**/page/live', (route) => route.fulfill({ body, contentType: 'text/event-stream' }), {
        times: 1,
      });
      await page.goto(nodes.urls[0] ?? '');
      await page.getByText('No connection').waitFor();
      return page;
    }

    test('shows a burst as it happens, on all nodes', async () => {
      const page = await open();
      await page.getByText('There is nothing on sale.').waitFor();
      await page.getByText('The bursts compare two routes').waitFor();
      await page.getByRole('button', { name: 'Start the burst' }).click();
      await page.locator('#top').getByText('Users are arriving').waitFor();
      await storyOf(page).getByText('Users are arriving: the gate decides').waitFor();
      await page.getByRole('heading', { name: /^Voucher 2: [1-9][\d,]* sold · [\d,]+ left$/ }).waitFor();
      await page.getByText(/^✓ The books balance: [1-9][\d,]* orders? \+ [\d,]+ in stock = 2,000/).waitFor();
      for (const figure of ['Orders a second', 'Turned away a second', 'In the queue', 'Wait for a lock']) {
        await page
          .getByRole('figure', { name: figure })
          .getByText(/^recent peak [1-9]/)
          .waitFor();
      }
      for (const node of ['node-1', 'node-2']) {
        await rowOf(page, node)
          .getByRole('cell', { name: /^[1-9]/ })
          .first()
          .waitFor();
      }
      expect(await page.locator('#books path.sum').getAttribute('d')).toMatch(/^M[\d.]+,12L[^M]+$/);
      const ending = storyOf(page).getByText('The burst for voucher 2 has stopped after its 15 s');
      expect(await ending.innerText({ timeout: 80_000 })).toContain(await finalSales(2));
      expect(await page.locator('#top').textContent()).not.toContain('Users are arriving');
    }, 120_000);

    const BOOKS = { voucherId: 7, total: 2_000, orders: 62, stock: 1_938 };
    test.each<[string, Partial<SaleReport['books']>, string, string]>([
      [
        'a gate that has closed',
        { reserved: 613, gate: 'closed', gateStock: 0 },
        '675 sold · 1,325 left',
        '. 613 more orders are on their way',
      ],
      [
        'an order that is saved and still reserved',
        { reserved: 1_939, gate: 'open', gateStock: 0 },
        '2,000 sold · none left',
        '. 1,938 more orders are on their way',
      ],
      [
        'the same at a closed gate',
        { reserved: 1_939, gate: 'closed', gateStock: 0 },
        '2,000 sold · none left',
        '. 1,938 more orders are on their way',
      ],
      [
        'one order in the queue',
        { reserved: 1, gate: 'open', gateStock: 1_937 },
        '63 sold · 1,937 left',
        '. 1 more order is on its way',
      ],
      [
        "a gate that hasn't seen another route's orders",
        { reserved: 0, gate: 'open', gateStock: 1_990 },
        '62 sold · 1,938 left',
        '',
      ],
      ['an outage of Redis', {}, 'at least 62 sold', ''],
    ])('has a headline that agrees with the line below it after %s', async (_, fromRedis, sold, queued) => {
      const before = { ...BOOKS, reserved: 488, gate: 'open', gateStock: 1_450 } as const;
      const page = await openWith({ books: before }, { books: { ...BOOKS, ...fromRedis } });
      expect(await page.locator('#headline, #verdict').allInnerTexts()).toEqual([
        `Voucher 7: ${sold}`,
        `✓ The books balance: 62 orders + 1,938 in stock = 2,000, the initial stock${queued}`,
      ]);
    });

    test('moves no button when the headline grows', async () => {
      const placesAfter = async (orders: number) => {
        const page = await openWith({ books: { ...BOOKS, orders, stock: 2_000 - orders, reserved: 0 } });
        const places = [];
        for (const width of [900, 960, 1_020, 1_080]) {
          await page.setViewportSize({ width, height: 700 });
          places.push(await page.locator('#buttons').boundingBox());
        }
        return places;
      };
      expect(await placesAfter(1_000)).toEqual(await placesAfter(0));
    });

    test("marks the line in the books chart as broken only when the books don't balance", async () => {
      const voucherId = await newSale({ nodes, database }, 10);
      const page = await open();
      const broken = page.locator('#books path.broken');
      await page.getByText('✓ The books balance: 0 orders + 10 in stock = 10').waitFor();
      expect(await broken.getAttribute('d')).toBe('');
      await sql.query('UPDATE seckill_voucher SET stock = 9 WHERE id = ?', [voucherId]);
      await page.getByText('⚠ The books are broken: 0 orders and 9 in stock, but the initial stock was 10').waitFor();
      expect(await broken.getAttribute('d')).toMatch(/^M\d/);
      await sql.query('UPDATE seckill_voucher SET stock = 10 WHERE id = ?', [voucherId]);
      await page.getByText('✓ The books balance').waitFor();
      await sql.query('UPDATE seckill_voucher SET stock = -1, total = 1 WHERE id = ?', [voucherId]);
      await sql.query("INSERT INTO voucher_order (id, userId, voucherId) VALUES ('a', 1, ?), ('b', 2, ?)", [
        voucherId,
        voucherId,
      ]);
      await page.getByText('⚠ Oversold: 2 orders, but the initial stock was 1').waitFor();
    });

    test("says when a sale begins or ended, in the viewer's zone, and nothing in between", async () => {
      await sql.query(
        "INSERT INTO seckill_voucher (id, total, stock, begin, end) VALUES (50, 5, 5, '2099-03-01 02:00', '2099-03-02')",
      );
      const page = await open({ timezoneId: 'Asia/Shanghai' });
      const schedule = page.locator('#schedule');
      await schedule.getByText(/^The sale of voucher 50 begins on 1 Mar 2099.* 10:00:00 GMT\+8$/).waitFor();
      await sql.query("UPDATE seckill_voucher SET begin = '2020-01-01' WHERE id = 50");
      await schedule.waitFor({ state: 'hidden' });
      expect(await page.locator('h1').innerText()).toBe('Voucher 50: 0 sold · 5 left');
      await sql.query("UPDATE seckill_voucher SET end = '2020-01-02' WHERE id = 50");
      await schedule.getByText(/ended on 2 Jan 2020.* 08:00:00 GMT\+8$/).waitFor();
    });

    test("kills a node, shows it as gone and then as back, and reconnects that node's own page", async () => {
      const [page, ofNode2] = [await open(), await open({}, [nodes.urls[1] ?? ''])];
      using errors = jest.spyOn(console, 'error');
      await page.getByRole('button', { name: 'Kill node-2' }).dblclick();
      await page
        .locator('section', { has: page.getByRole('table') })
        .getByText(/^node-2 was .*killed/)
        .waitFor();
      await storyOf(page).getByText('node-2 was killed without warning').waitFor();
      await ofNode2.getByText('No connection: trying again …').waitFor();
      await rowOf(page, 'node-2').getByText('gone').waitFor();
      expect(await page.getByRole('button', { name: 'Kill node-2' }).count()).toBe(0);
      expect(await rowOf(page, 'node-1').getByText('this page').count()).toBe(1);
      await page.getByRole('button', { name: 'Kill node-2' }).waitFor();
      await ofNode2.getByText('Live from node-2').waitFor();
      await storyOf(ofNode2).getByText('node-2 has restarted').waitFor();
      await storyOf(page).getByText('node-2 has restarted').waitFor();
      expect(await storyOf(ofNode2).innerText()).toBe(await storyOf(page).innerText());
      expect(errors).not.toHaveBeenCalled();
      expect(await browser.takeProblems()).toContainEqual(expect.stringContaining('page/live'));
    });

    test('tells every viewer that Redis has restarted, and keeps working', async () => {
      const voucherId = await newSale({ nodes, database }, 20);
      const [page, other] = [await open(), await open({}, [nodes.urls[1] ?? ''])];
      const remarks = await recordTexts(page, '#nodes small');
      await page.getByRole('button', { name: 'Restart Redis' }).click();
      for (const story of [storyOf(page), storyOf(other)]) {
        await story.getByText('Redis was killed without warning').waitFor();
        await story.getByText('Redis has restarted').waitFor();
      }
      const buy = { method: 'POST', headers: { 'x-user-id': '7' } };
      const isSold = async () =>
        (await fetch(`${nodes.urls[1]}/voucher-order/seckill/${voucherId}/queued`, buy)).status === 202;
      await waitFor(isSold);
      await page.getByText('✓ The books balance: 1 order + 19 in stock = 20').waitFor();
      expect(String(await remarks())).not.toContain('gone');
    });

    test('shows a killed node as gone while Redis is down too, and no other node', async () => {
      const page = await open();
      await rowOf(page, 'node-2').waitFor();
      await redis.kill();
      try {
        await nodes.all[1]?.kill();
        await rowOf(page, 'node-2').getByText('gone').waitFor();
        expect(await page.locator('#nodes small').allTextContents()).toEqual(['this page', 'gone']);
      } finally {
        await redis.start();
        await nodes.all[1]?.start();
      }
      await page.getByRole('button', { name: 'Kill node-2' }).waitFor();
    });

    test('tells of an outage of Redis that is over before the next poll', async () => {
      const page = await open();
      await rowOf(page, 'node-2').waitFor();
      const admin = newRedis(redis.url);
      const statuses = await recordTexts(page, '#connection');
      await admin.client('KILL', 'TYPE', 'PUBSUB').finally(() => admin.disconnect());
      await waitFor(async () => (await statuses()).length > 2);
      expect(await statuses()).toEqual(['Live from node-1', 'Redis doesn’t answer', 'Live from node-1']);
    });

    test('gives a node time to reconnect to Redis before it counts as gone', async () => {
      const page = await browser.newPage();
      /** Each letter is half a second: Redis is `a`way, node-`1` reports, or `b`oth nodes do. */
      const play = (points: string) =>
        page.evaluate(`import('./page/figures.js').then(({ Figures }) => {
          const figures = new Figures();
          for (const point of '${points}') {
            for (const name of { a: [], 1: ['node-1'], b: ['node-1', 'node-2'] }[point]) figures.onReport({ name });
            figures.add({ away: point === 'a' ? ['Redis'] : undefined });
          }
          return figures.nodes.get('node-2').isGone;
        })`);
      await page.goto(nodes.urls[0] ?? '');
      expect(await play(`bba${'1'.repeat(14)}`)).toBe(false);
      expect(await play(`bba${'1'.repeat(15)}`)).toBe(true);
      expect(await play(`bb${'1'.repeat(5)}`)).toBe(true);
    });

    test('shows the latest news with their times, whichever reports it has missed or got late', async () => {
      const news = (...ids: number[]) => ({ news: ids.map((id) => ({ id, at: id * 1_000, message: `<b>${id}` })) });
      const story = storyOf(await openWith(news(1), news(2, 3, 4), news(1, 2), {}, news(3, 4, 5)));
      expect(await story.locator('p').allTextContents()).toEqual(
        [5, 4, 3].map((id) => expect.stringMatching(`^\\d\\d:\\d\\d:0${id} <b>${id}$`)),
      );
    });

    test('starts a sale while the first node is still starting', async () => {
      const starting = { pid: 1, books: () => Promise.reject(new Error('ECONNREFUSED')) } as unknown as SaleNode;
      const voucherId = await newSale({ nodes: new Nodes([starting, ...nodes.all]), database }, 7);
      expect(await nodes.all[0]?.books(voucherId)).toMatchObject({ gate: 'open', gateStock: 7 });
    });

    test.each(['Burst without the queue', 'Start the burst'])(
      'tells all viewers the same story of a pause after "%s", also after a reload',
      async (name) => {
        const [page, other] = [await open(), await open({}, [nodes.urls[1] ?? ''])];
        const latest = (viewer: Page) => storyOf(viewer).locator('p').first();
        const voucherId = (await database.newVoucher(1)) + 1;
        await page.getByRole('button', { name }).click();
        await page.getByRole('heading', { name: new RegExp(`^Voucher ${voucherId}: [1-9]`) }).waitFor();
        await redis.kill();
        try {
          await latest(page).getByText('Sales have paused').waitFor();
          await page.getByRole('heading', { name: /: at least [\d,]+ sold$/ }).waitFor();
        } finally {
          await redis.start();
        }
        for (const viewer of [page, other]) {
          await latest(viewer)
            .getByText(/has stopped after its 15 s, of which sales paused for \d+ s\./)
            .waitFor({ timeout: 60_000 });
        }
        expect(await latest(page).innerText()).toContain(await finalSales(voucherId));
        const story = await storyOf(page).innerText();
        await page.reload();
        await latest(page).waitFor();
        expect([await storyOf(page).innerText(), await storyOf(other).innerText()]).toEqual([story, story]);
      },
      120_000,
    );

    test('stays live in eight tabs, whose buttons work, also when the tab with the stream closes', async () => {
      const first = await open();
      const tabs = [first];
      while (tabs.length < 8) {
        const tab = await first.context().newPage();
        await tab.goto(first.url());
        await tab.getByText(/^Live from /).waitFor();
        tabs.push(tab);
      }
      await first.getByRole('button', { name: 'Restart Redis' }).click();
      await first.locator('#top').getByText('Redis was killed').waitFor();
      await storyOf(first).locator('p').first().getByText('Redis has restarted').waitFor();
      const statuses = await Promise.all(tabs.map((tab) => recordTexts(tab, '#connection')));
      await tabs.pop()?.goto('about:blank');
      const voucherId = await database.newVoucher(4);
      for (const [index, tab] of tabs.entries()) {
        await tab.getByRole('heading', { name: `Voucher ${voucherId}: 0 sold` }).waitFor();
        expect(String(await statuses[index]?.())).not.toContain('No connection');
      }
    });

    test('says so when a button gets no response', async () => {
      const page = await open();
      await page.route('**/page/wishes', () => {});
      await page.getByRole('button', { name: 'Start the burst' }).click();
      expect(await page.locator('#top').getByText('No response').innerText()).toContain('many tabs');
    });

    test('names the user to log in as, while a button waits for the login and when that has failed', async () => {
      const node = await startNode('guarded', { ...nodes.all[0]?.env, ADMIN_PASSWORD: 'secret' });
      cleanup.add(() => node.stop());
      const replyTo = async (httpCredentials?: HTTPCredentials) => {
        const page = await open({ httpCredentials }, [node.url]);
        await page.getByRole('button', { name: 'Restart Redis' }).click();
        return page.locator('#top .reply');
      };
      // Without credentials, the browser waits for its user.
      expect(await (await replyTo()).filter({ hasText: 'No response' }).innerText()).toBe(
        'No response yet. If the browser asks you to log in, enter admin and your ADMIN_PASSWORD',
      );
      const refused = await replyTo({ username: 'root', password: 'secret' });
      await refused.getByText('Log in as admin, with your ADMIN_PASSWORD').waitFor();
      await node.stop();
      expect(await browser.takeProblems()).toContainEqual(expect.stringContaining('401'));
    });

    test('says that the sale is unknown without the database, and blames no node when Redis fails too', async () => {
      const page = await open();
      await rowOf(page, 'node-2').waitFor();
      const shown = await recordTexts(page, '#connection, #nodes small');
      mariadb.pause();
      try {
        await page.getByText('What is on sale is unknown until the database answers.').waitFor();
        await page.getByRole('status').getByText('The database doesn’t answer').waitFor();
        redis.pause();
        await page.getByRole('status').getByText('Redis and the database don’t answer').waitFor();
      } finally {
        mariadb.resume();
        redis.resume();
      }
      await page.getByText('Live from node-1').waitFor();
      expect(String(await shown())).not.toMatch(/gone|No connection/);
    });

    test('hides the buttons and the news without the demo, and explains how to get them', async () => {
      const node = await startNode('lonely', env);
      cleanup.add(() => node.stop());
      const page = await open({}, [node.url]);
      await page.getByText('npm run demo -- --open').waitFor();
      expect(await page.getByRole('button').or(storyOf(page)).count()).toBe(0);
      await node.stop();
      await browser.takeProblems();
    });

    test.each(['light', 'dark'] as const)(
      'has accessible names and enough contrast in %s colours',
      async (colorScheme) => {
        const page = await open({ colorScheme });
        await rowOf(page, 'node-2').waitFor();
        await page.evaluate(AXE);
        const { violations } = await page.evaluate<AxeResults>(
          `axe.run({ resultTypes: ['violations'], preload: false })`,
        );
        expect(violations.flatMap(({ id, nodes: found }) => found.map(({ html }) => `${id} in ${html}`))).toEqual([]);
      },
    );

    test('fits on a small phone', async () => {
      const page = await open({ viewport: { width: 320, height: 640 }, isMobile: true, hasTouch: true });
      await rowOf(page, 'node-2').waitFor();
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(320);
      await page.getByRole('button', { name: 'Kill node-2' }).tap({ trial: true });
    });
  });

  test('does not keep a node from shutting down', async () => {
    const app = await TestApp.start(database.url, 'page', { REDIS_URL: redis.url });
    const { body } = await fetch(`${await app.app.getUrl()}/page/live`);
    let text = '';
    const reading = (async () => {
      for await (const chunk of body ?? []) text += Buffer.from(chunk).toString();
      return 'ended';
    })();
    await waitFor(() => text.includes('event: sale'));
    await app.close();
    expect(await reading).toBe('ended');
  });

  test.each([
    ['another site', { 'sec-fetch-site': 'cross-site' }],
    ['a neighbour', { 'sec-fetch-site': 'same-site' }],
    ['a client without Sec-Fetch-Site', {}],
  ])('rejects an action requested by %s', async (_, headers) => {
    const body = JSON.stringify({ wish: 'kill', detail: 'node-1' });
    const request = { method: 'POST', body, headers: { 'content-type': 'application/json', ...headers } };
    expect((await fetch(`${nodes.urls[0]}/page/wishes`, request)).status).toBe(403);
  });
});
