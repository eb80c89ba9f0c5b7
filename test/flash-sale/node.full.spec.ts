import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals';
import { createConnection, type Connection } from 'mysql2/promise';
import { createLockClient } from 'nestjs-redis-lock';
import { Child } from '../../testkit/child.ts';
import { startNode } from '../../testkit/sale/node.ts';
import { startMariadb, startRedis, type MariadbServer, type RedisServer } from '../../testkit/servers/index.ts';
import { describeIf, describeWithServers } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';

const main = fileURLToPath(new URL('../../apps/flash-sale/dist/main.js', import.meta.url));

/** The app as it is built, in a process of its own. */
describeWithServers('A node', () => {
  const nodes: Child[] = [];
  let mariadb: MariadbServer;
  let redis: RedisServer;
  let database: Connection;

  beforeAll(async () => {
    [mariadb, redis] = await Promise.all([startMariadb(), startRedis()]);
    database = await createConnection(mariadb.url);
  });

  afterEach(async () => {
    await Promise.all(nodes.splice(0).map((node) => node.stop()));
  });

  afterAll(async () => {
    await database?.end();
    await Promise.all([mariadb?.stop(), redis?.stop()]);
  });

  function start(env: NodeJS.ProcessEnv = {}): Child {
    const servers = { REDIS_URL: redis.url, DATABASE_URL: mariadb.url };
    const options = { env: { ...process.env, ...servers, PORT: '0', NO_COLOR: '1', NODE_OPTIONS: '', ...env } };
    const node = new Child(process.execPath, [main], options);
    nodes.push(node);
    return node;
  }

  async function startListening(): Promise<{ node: Child; url: string }> {
    const node = start();
    const [, port] = await node.printed(/Listening on http:\S+:(\d+)/);
    return { node, url: `http://127.0.0.1:${port}` };
  }

  const health = async (url: string, check: string): Promise<number> => (await fetch(`${url}/health/${check}`)).status;

  test('refuses to start with an invalid configuration, and names the problem', async () => {
    const node = start({ PORT: 'http' });
    await node.printed(/Wrong configuration: PORT must be a number from 0 to 65535/);
    await waitFor(() => node.ending === 'code 1');
    expect(node.output).not.toContain('Listening');
  });

  test("names its servers without their passwords, and refuses another app's database before it changes it", async () => {
    await database.query('CREATE DATABASE shop');
    await database.query("CREATE TABLE shop.product AS SELECT 1 AS id, 'Tea' AS name");
    await database.query("CREATE USER shop@localhost IDENTIFIED BY 's3cret'");
    await database.query('GRANT ALL ON shop.* TO shop@localhost');
    const node = start({ DATABASE_URL: `mysql://shop:s3cret@127.0.0.1:${mariadb.port}/shop` });
    await node.printed(/another app has a table "product"/);
    await waitFor(() => node.ending === 'code 1');
    expect(node.output).toContain(`REDIS_URL is ${redis.url}\n`);
    expect(node.output).toContain(`DATABASE_URL is mysql://127.0.0.1:${mariadb.port}/shop\n`);
    expect(node.output).not.toContain('s3cret');
    expect((await database.query('SHOW TABLES FROM shop'))[0]).toEqual([{ Tables_in_shop: 'product' }]);
  });

  test('does not warn of its in-memory locks in production', async () => {
    const node = start({ NODE_ENV: 'production' });
    await node.printed(/Listening on/);
    expect(node.output).not.toContain('MEMORY_STORE_IN_PRODUCTION');
  });

  describeIf(process.platform === 'linux', 'second loopback address')('listens', () => {
    /** The addresses at which the node responds. One that listens on all interfaces responds at both. */
    async function addressesOf(port: unknown): Promise<string[]> {
      const hosts = ['127.0.0.1', '127.0.0.2'];
      const results = await Promise.allSettled(hosts.map((host) => health(`http://${host}:${String(port)}`, 'live')));
      return hosts.filter((_, index) => results[index]?.status === 'fulfilled');
    }

    test.each([
      ['', '127.0.0.1'],
      ['127.0.0.2', '127.0.0.2'],
    ])('with HOST=%s only on %s, and logs that', async (HOST, address) => {
      const [, logged, port] = await start({ HOST }).printed(/Listening on http:\/\/(\S+):(\d+)/);
      expect([logged, await addressesOf(port)]).toEqual([address, [address]]);
    });

    test('only on 127.0.0.1 in the demo, whatever HOST is', async () => {
      const node = await startNode('demo', { REDIS_URL: redis.url, DATABASE_URL: mariadb.url, HOST: '127.0.0.2' });
      expect(await addressesOf(node.port).finally(() => node.stop())).toEqual(['127.0.0.1']);
    });
  });

  test('describes its routes with their requests and responses', async () => {
    const { url } = await startListening();
    const { paths, components } = (await (await fetch(`${url}/api-json`)).json()) as Record<string, object>;
    expect(paths).toMatchObject({
      '/payments/callback': {
        post: {
          requestBody: {
            content: { 'application/json': { schema: { $ref: '#/components/schemas/PaymentCallbackDto' } } },
          },
          responses: { 200: { content: { 'application/json': { schema: { $ref: '#/components/schemas/Payment' } } } } },
        },
      },
    });
    expect(components).toMatchObject({ schemas: { PaymentCallbackDto: { required: ['id', 'orderId', 'cents'] } } });
    const responseOf = (route: string, method: string, status: number): string[] => {
      const path = [route, method, 'responses', String(status), 'content', 'application/json', 'schema', '$ref'];
      const reference = path.reduce<unknown>((parent, name) => Reflect.get(Object(parent), name), paths);
      const schemas = Reflect.get(Object(components), 'schemas');
      return Object.keys(schemas[String(reference).replace('#/components/schemas/', '')].properties);
    };
    for (const suffix of ['', '/interceptor', '/simple', '/in-process'])
      expect(responseOf(`/voucher-order/seckill/{voucherId}${suffix}`, 'post', 201)).toEqual(['orderId', 'status']);
    expect(responseOf('/voucher-order/{id}', 'get', 200)).toEqual(['orderId', 'status', 'reason']);
    expect(responseOf('/voucher-order/seckill/{voucherId}/books', 'get', 200)).toContain('gateStock');
    expect(components).not.toHaveProperty('schemas.VoucherOrder.properties.buyerId');
  });

  test('is alive but not ready without Redis', async () => {
    const { url } = await startListening();
    expect([await health(url, 'ready'), await health(url, 'live')]).toEqual([200, 200]);
    redis.pause();
    try {
      await waitFor(async () => (await health(url, 'ready')) === 503);
      expect(await health(url, 'live')).toBe(200);
    } finally {
      redis.resume();
    }
    await waitFor(async () => (await health(url, 'ready')) === 200);
  });

  test('finishes the request in progress at shutdown, and leaves no lock behind', async () => {
    const { node, url } = await startListening();
    const locks = createLockClient({ connection: redis.url, prefix: 'flash-sale:lock' });
    try {
      await database.query(`INSERT INTO seckill_voucher (id, total, stock, begin, end)
        VALUES (1, 9, 9, UTC_TIMESTAMP() - INTERVAL 1 DAY, UTC_TIMESTAMP() + INTERVAL 1 DAY)`);
      await database.beginTransaction();
      await database.query('SELECT * FROM seckill_voucher WHERE id = 1 FOR UPDATE');
      const response = fetch(`${url}/voucher-order/seckill/1`, { method: 'POST', headers: { 'x-user-id': '7' } });
      await waitFor(async () => (await locks.inspect('order:7:1')).holders.length === 1);
      node.kill('SIGTERM');
      await waitFor(async () => (await health(url, 'ready')) === 503);
      await database.commit();
      expect((await response).status).toBe(201);
      await waitFor(() => node.ending === 'SIGTERM');
      expect(await locks.inspect('order:7:1')).toMatchObject({ holders: [] });
    } finally {
      await locks.close();
    }
  });

  test("doesn't wait for a frozen database at shutdown if it is idle", async () => {
    const locks = createLockClient({ connection: redis.url, prefix: 'flash-sale:lock' });
    // Keeps the node from the tasks that use the database.
    const tasks = ['reconcile-sale', 'pending-orders'];
    try {
      for (const task of tasks) await locks.pauseTask(task);
      const { node } = await startListening();
      mariadb.pause();
      // Time for any background query to get stuck.
      await sleep(1_500);
      node.kill('SIGTERM');
      // Shorter than mysql2's timeout for connecting.
      expect(await waitFor(() => node.ending, { timeoutMs: 7_000 })).toBe('SIGTERM');
    } finally {
      mariadb.resume();
      for (const task of tasks) await locks.resumeTask(task);
      await locks.close();
    }
  });

  test('shuts down before its time limit even if Redis hangs', async () => {
    const { node } = await startListening();
    redis.pause();
    try {
      node.kill('SIGTERM');
      expect(await waitFor(() => node.ending, { timeoutMs: 90_000 })).toBe('SIGTERM');
    } finally {
      redis.resume();
    }
  }, 120_000);
});
