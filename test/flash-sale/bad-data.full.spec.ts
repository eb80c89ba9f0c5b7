import { expect, test } from '@jest/globals';
import { AppConfig } from '../../apps/flash-sale/src/config/app-config.js';
import { TestApp } from '../../apps/flash-sale/test/test-app.js';
import { Control } from '../../scripts/demo/control.ts';
import { Cleanup } from '../../testkit/cleanup.ts';
import { describeWithMariadb } from '../support/servers/redis.js';
import { useNodes } from './support/use-nodes.js';

const headers = { 'content-type': 'application/json', 'sec-fetch-site': 'same-origin', 'x-user-id': '7' };
/** JSON that no field accepts. */
const WRONG = [
  'null',
  'true',
  '""',
  '1.5',
  '1e999',
  '{}',
  '[[]]',
  '[null]',
  '[1]',
  '{"constructor":1}',
  '{"toString":1}',
];
const DEEPLY_NESTED = '['.repeat(20_000) + ']'.repeat(20_000);

describeWithMariadb('Bad data', () => {
  const { node } = useNodes(1);

  async function statusOf(route: string, body = '{}'): Promise<number> {
    const [method, path] = route.split(' ');
    const response = await fetch(`${await node(0).app.getUrl()}${path}`, {
      method,
      headers,
      ...(method !== 'GET' && { body }),
    });
    await response.text();
    return response.status;
  }

  test.each([
    ['POST /stock/1/deduct', '?'],
    ['POST /stock/1/deduct', '{"quantity":?}'],
    ['PUT /catalogue', '?'],
    ['PUT /catalogue', '{"items":?}'],
    ['PUT /catalogue', '{"items":[?]}'],
    ['PUT /catalogue', '{"items":[{"id":?,"name":"Tea","cents":1}]}'],
    ['PUT /catalogue', '{"items":[{"id":1,"name":?,"cents":1}]}'],
    ['PUT /catalogue', '{"items":[{"id":1,"name":"Tea","cents":?}]}'],
    ['POST /payments/callback', '?'],
    ['POST /payments/callback', '{"id":?,"orderId":"1","cents":1}'],
    ['POST /payments/callback', '{"id":"a","orderId":?,"cents":1}'],
    ['POST /payments/callback', '{"id":"a","orderId":"1","cents":?}'],
    ['POST /page/wishes', '?'],
    ['POST /page/wishes', '{"wish":?}'],
  ])('gets a 400 from %s in the body %s', async (route, body) => {
    await node(0).redis.set(`${node(0).prefix}:product:1`, 100);
    for (const value of [...WRONG, DEEPLY_NESTED]) {
      const shown = value.slice(0, 20);
      expect([shown, await statusOf(route, body.replace('?', value))]).toEqual([shown, 400]);
    }
  });

  test.each(['PUT /catalogue', 'POST /payments/callback'])('in place of JSON gets a 400 from %s', async (route) => {
    const [method, path] = route.split(' ');
    for (const body of [undefined, '{"items":[]}', new URLSearchParams({ cents: '2' })])
      expect((await fetch(`${await node(0).app.getUrl()}${path}`, { method, body })).status).toBe(400);
  });

  test('in place of JSON is told first that the stock route needs JSON', async () => {
    for (const body of [undefined, '{"quantity":2}', new URLSearchParams({ quantity: '2' })]) {
      const response = await fetch(`${await node(0).app.getUrl()}/stock/1/deduct`, { method: 'POST', body });
      expect(response.status).toBe(400);
      expect(await response.json()).toHaveProperty('message.0', expect.stringContaining('must be JSON'));
    }
  });

  test.each([
    ...['', '/interceptor', '/simple', '/in-process', '/queued'].map(
      (suffix) => `POST /voucher-order/seckill/?${suffix}`,
    ),
    'GET /voucher-order/seckill/?/books',
    'GET /voucher-order/?',
    'GET /voucher-order/?/events',
    'POST /orders/?/process',
    'POST /stock/?/deduct',
    'POST /labels/?',
  ])('gets a 400 from %s in the path', async (route) => {
    for (const id of ['1.5', 'NaN', '1%20', '%00', '%ff', '茶', '{1}', '9'.repeat(100)]) {
      expect([id, await statusOf(route.replace('?', id), '{"quantity":1}')]).toEqual([id, 400]);
    }
  });

  test.each([
    ['255 emoji', 204, '🍵'.repeat(255)],
    ['256 letters', 400, 'a'.repeat(256)],
    ['128 emoji of two code points', 400, '\u2764\ufe0f'.repeat(128)],
    ['half an emoji', 400, '\ud83c'],
  ])("includes product names that the column can't store: %s gets a %d", async (_, status, name) => {
    expect((await node(0).put('/catalogue', { items: [{ id: 1, name, cents: 1 }] })).status).toBe(status);
  });

  test('in DEMO_CONTROL_URL, such as the address of a stopped demo, makes the buttons fail with 503', async () => {
    const demo = new Cleanup();
    const env = { DEMO_CONTROL_URL: await new Control().listen(demo) };
    const app = await TestApp.start(node(0).app.get(AppConfig).DATABASE_URL, undefined, env);
    await demo.run();
    try {
      expect((await app.post('/page/wishes', { wish: 'burst' }, headers)).status).toBe(503);
    } finally {
      await app.close();
    }
  });
});
