import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import type { AxeResults } from 'axe-core';
import { createConnection, type Connection } from 'mysql2/promise';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { TestApp } from '../../apps/flash-sale/test/test-app.js';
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

    test('shows a burst as it happens, on all nodes', async () => {
      const page = await open();
      await page.getByText('There is nothing on sale.').waitFor();
      await page.getByText('The bursts compare two routes').waitFor();
      await page.getByRole('button', { name: 'Start the burst' }).click();
      await page.locator('#top').getByText('Users are arriving').waitFor();
      await storyOf(page).getByText('Users are arriving: the gate decides').waitFor();
      await storyOf(page)
        .getByText(/^Voucher 2 is on sale: [\d,]+ of 2,000 left$/)
        .waitFor();
      await storyOf(page).getByText('The gate lets buyers of voucher 2 in').waitFor();
      await page.getByRole('heading', { name: /^[1-9][\d,]* sold · [\d,]+ left$/ }).waitFor();
      await page.getByText(/^✓ The books balance: [1-9][\d,]* orders \+ [\d,]+ in stock = 2,000/).waitFor();
      for (const figure of ['Orders a second', 'Turned away a second', 'In the queue', 'Wait for a lock']) {
        await page
          .getByRole('figure', { name: figure })
          .getByText(/^at most [1-9]/)
          .waitFor();
      }
      for (const node of ['node-1', 'node-2']) {
        await rowOf(page, node)
          .getByRole('cell', { name: /^[1-9]/ })
          .first()
          .waitFor();
      }
      expect(await page.locator('#books path.sum').getAttribute('d')).toMatch(/^M[\d.]+,12L[^M]+$/);
      await storyOf(page).getByText('The burst for voucher 2 has stopped after its 15 s').waitFor({ timeout: 40_000 });
      expect(await page.locator('#top').textContent()).not.toContain('Users are arriving');
    });

    test('tells a latecomer what is left, and never that a sold-out voucher is on sale', async () => {
      const voucherId = await database.newVoucher(2);
      const buy = (user: string) =>
        fetch(`${nodes.urls[0]}/voucher-order/seckill/${voucherId}`, {
          method: 'POST',
          headers: { 'x-user-id': user },
        });
      await buy('1');
      await storyOf(await open())
        .getByText(`Voucher ${voucherId} is on sale: 1 of 2 left`)
        .waitFor();
      await buy('2');
      const story = storyOf(await open());
      await story.getByText(`Voucher ${voucherId} is sold out`).waitFor();
      expect(await story.textContent()).not.toContain('on sale');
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
      await storyOf(page).getByText('The books are broken').waitFor();
      await sql.query('UPDATE seckill_voucher SET stock = 10 WHERE id = ?', [voucherId]);
      await storyOf(page).getByText('The books balance again').waitFor();
      await sql.query('UPDATE seckill_voucher SET stock = -1, total = 1 WHERE id = ?', [voucherId]);
      await sql.query("INSERT INTO voucher_order (id, userId, voucherId) VALUES ('a', 1, ?), ('b', 2, ?)", [
        voucherId,
        voucherId,
      ]);
      await page.getByText('⚠ Oversold: 2 orders, but the initial stock was 1').waitFor();
    });

    test("says when a sale begins or ended, in the viewer's zone, and that it is on only in between", async () => {
      await sql.query(
        "INSERT INTO seckill_voucher (id, total, stock, begin, end) VALUES (50, 5, 5, '2099-03-01 02:00', '2099-03-02')",
      );
      const page = await open({ timezoneId: 'Asia/Shanghai' });
      const schedule = page.locator('#schedule');
      await schedule.getByText(/^The sale of voucher 50 begins on 1 Mar 2099.* 10:00:00 GMT\+8$/).waitFor();
      expect(await storyOf(page).textContent()).not.toMatch(/on sale|lets buyers/);
      await sql.query("UPDATE seckill_voucher SET begin = '2020-01-01' WHERE id = 50");
      await storyOf(page).getByText('Voucher 50 is on sale').waitFor();
      expect(await schedule.isVisible()).toBe(false);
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
      await storyOf(page).getByText('node-2 is back').waitFor();
      await page.getByRole('button', { name: 'Kill node-2' }).waitFor();
      await ofNode2.getByText('Live from node-2').waitFor();
      await storyOf(ofNode2).getByText('node-2 is back, and this page is live again').waitFor();
      await storyOf(ofNode2).getByText('node-2 has restarted').waitFor();
      expect(await storyOf(ofNode2).getByText('node-2 was killed').count()).toBe(1);
      expect(errors).not.toHaveBeenCalled();
      expect(await browser.takeProblems()).toContainEqual(expect.stringContaining('page/live'));
    });

    test('tells every viewer that Redis has restarted, and keeps working', async () => {
      const voucherId = await newSale({ nodes, database }, 20);
      const [page, other] = [await open(), await open({}, [nodes.urls[1] ?? ''])];
      await page.getByRole('button', { name: 'Restart Redis' }).click();
      for (const story of [storyOf(page), storyOf(other)]) {
        await story.getByText('Redis was killed without warning').waitFor();
        await story.getByText('Redis has restarted').waitFor();
        await story.getByText('Redis and the database answer').waitFor();
      }
      const buy = { method: 'POST', headers: { 'x-user-id': '7' } };
      const isSold = async () =>
        (await fetch(`${nodes.urls[1]}/voucher-order/seckill/${voucherId}/queued`, buy)).status === 202;
      await waitFor(isSold);
      await page.getByText('✓ The books balance: 1 orders + 19 in stock = 20').waitFor();
      expect(await storyOf(page).textContent()).not.toContain('is gone');
    });

    test('tells of an outage of Redis that is over before the next poll', async () => {
      const page = await open();
      await rowOf(page, 'node-2').waitFor();
      const admin = newRedis(redis.url);
      await admin.client('KILL', 'TYPE', 'PUBSUB').finally(() => admin.disconnect());
      await storyOf(page).getByText('Redis and the database answer').waitFor();
      expect(await storyOf(page).locator('span').nth(1).innerText()).toBe('Redis doesn’t answer');
    });

    test('dates an outage by its start, also if the node finds out only after the restart', async () => {
      const page = await browser.newPage();
      const at = Date.now();
      const news = [{ id: 1, at: at - 60_000, message: 'Redis has restarted' }];
      const reports = [{ news }, { news, away: ['Redis'], awayForMs: 600_000 }, { news }];
      const body = reports.map((report) => `event: sale\ndata: ${JSON.stringify(report)}\n\n`).join('');
      await page.route('**/page/live', (route) => route.fulfill({ body, contentType: 'text/event-stream' }), {
        times: 1,
      });
      await page.goto(nodes.urls[0] ?? '');
      await storyOf(page).getByText('Redis and the database answer').waitFor();
      expect(await storyOf(page).innerText()).toMatch(/database answer[^]*has restarted[^]*doesn’t answer/);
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

    test('keeps the times of earlier events after a reload, and claims none for what it finds', async () => {
      const voucherId = await database.newVoucher(3);
      control.tell('An old event');
      const page = await open({ timezoneId: 'UTC' });
      const lineOf = (words: string) => storyOf(page).locator('p', { hasText: words }).locator('time');
      const time = await lineOf('An old event').innerText();
      await page.clock.setSystemTime(Date.now() + 3_600_000);
      await page.reload();
      expect(await lineOf('An old event').innerText()).toBe(time);
      expect(await lineOf(`Voucher ${voucherId} is on sale`).innerText()).toMatch(/^by [\d:]{8}$/);
      await sql.query('UPDATE seckill_voucher SET stock = 0, total = 0 WHERE id = ?', [voucherId]);
      expect(await lineOf(`Voucher ${voucherId} is sold out`).innerText()).toMatch(/^[\d:]{8}$/);
    });

    test('starts a sale while the first node is still starting', async () => {
      const starting = { pid: 1, books: () => Promise.reject(new Error('ECONNREFUSED')) } as unknown as SaleNode;
      const voucherId = await newSale({ nodes: new Nodes([starting, ...nodes.all]), database }, 7);
      expect(await nodes.all[0]?.books(voucherId)).toMatchObject({ gate: 'open', gateStock: 7 });
    });

    test('says nothing of the gate in a burst without the queue', async () => {
      const page = await open();
      await page.getByRole('button', { name: 'Burst without the queue' }).click();
      await storyOf(page).getByText('each request takes a lock').waitFor();
      await storyOf(page).locator('p').first().getByText('has stopped after its 15 s').waitFor({ timeout: 60_000 });
      const [burst] = (await storyOf(page).innerText()).split('each request takes a lock');
      expect(burst).toContain('is on sale');
      expect(burst).not.toContain('gate');
    });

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
      await storyOf(first).getByText('Redis and the database answer').waitFor();
      await tabs.pop()?.goto('about:blank');
      const voucherId = await database.newVoucher(4);
      for (const tab of tabs) {
        await storyOf(tab).getByText(`Voucher ${voucherId} is on sale`).waitFor();
        expect(await storyOf(tab).textContent()).not.toContain('lost its node');
      }
    });

    test('says so when a button gets no response', async () => {
      const page = await open();
      await page.route('**/page/wishes', () => {});
      await page.getByRole('button', { name: 'Start the burst' }).click();
      expect(await page.locator('#top').getByText('No response').innerText()).toContain('many tabs');
    });

    test('says that the sale is unknown without the database, and blames no node when Redis fails too', async () => {
      const page = await open();
      await rowOf(page, 'node-2').waitFor();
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
      await storyOf(page).getByText('Redis and the database answer').waitFor();
      await page.getByText(/^✓ The books balance/).waitFor();
      expect(await storyOf(page).textContent()).not.toMatch(/is gone|lost its node/);
    });

    test('hides the buttons without the demo, and explains how to get them', async () => {
      const node = await startNode('lonely', env);
      cleanup.add(() => node.stop());
      const page = await open({}, [node.url]);
      await page.getByText('npm run demo -- --open').waitFor();
      expect(await page.getByRole('button').count()).toBe(0);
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
