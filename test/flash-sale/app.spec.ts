import { expect, test } from '@jest/globals';
import { AppConfig } from '../../apps/flash-sale/src/config/app-config.js';
import { TestApp } from '../../apps/flash-sale/test/test-app.js';
import { describeWithMariadb } from '../support/redis.js';
import { useNodes } from './support/use-nodes.js';

describeWithMariadb('The example app', () => {
  const { node } = useNodes(1);
  const databaseUrl = (): string => node(0).app.get(AppConfig).DATABASE_URL;

  test('shows the dashboard to local requests, or requires the password if one is set', async () => {
    const open = async ({ app }: TestApp, password?: string): Promise<Response> => {
      const basic = Buffer.from(`admin:${password}`).toString('base64');
      const headers = password ? { authorization: `Basic ${basic}` } : undefined;
      return fetch(`${await app.getUrl()}/locks`, { headers });
    };
    expect((await open(node(0))).status).toBe(200);
    const guarded = await TestApp.start(databaseUrl(), undefined, { ADMIN_PASSWORD: 'secret' });
    try {
      const refused = await open(guarded);
      expect(refused.status).toBe(401);
      expect(refused.headers.get('www-authenticate')).toMatch(/^Basic /);
      expect((await open(guarded, 'secrets')).status).toBe(401);
      expect((await open(guarded, 'secret')).status).toBe(200);
    } finally {
      await guarded.close();
    }
  });

  test('creates its tables once when several nodes start at the same time', async () => {
    await node(0).orders.query('CREATE DATABASE fresh');
    const url = databaseUrl().replace(/\w+$/, 'fresh');
    const nodes = await Promise.all([1, 2, 3].map(() => TestApp.start(url, `${node(0).prefix}:fresh`)));
    expect(await Promise.all(nodes.map((each) => each.orders.count()))).toEqual([0, 0, 0]);
    await Promise.all(nodes.map((each) => each.close()));
  });
});
