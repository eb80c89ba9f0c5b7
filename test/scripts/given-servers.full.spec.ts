import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { startServers } from '../../scripts/demo/servers.ts';
import { Child } from '../../testkit/child.ts';
import { Cleanup } from '../../testkit/cleanup.ts';
import { queryServer } from '../../testkit/servers/given-servers.ts';
import { addressOf } from '../../testkit/servers/given-urls.mjs';
import { root, run } from '../../testkit/run.mjs';
import { createDatabase } from '../../testkit/sale/database.ts';
import { freePort, startMariadb, startRedis } from '../../testkit/servers/index.ts';
import type { MariadbServer, RedisServer } from '../../testkit/servers/index.ts';
import { CommandLog } from '../support/inspecting/command-log.js';
import { describeWithServers, newRedis } from '../support/servers/redis.js';

const PASSWORD = 's3cret';
const DEMO = ['scripts/demo/index.ts'];
const TESTS = ['--experimental-vm-modules', 'scripts/test/index.ts', '--runInBand'];
const SMALL_SPEC = 'test/support/time/wait-for.spec.ts';

test.each([
  ['redis://shop:p@ss@[::1]:6380/2', '[::1]:6380'],
  ['redis://cache?password=p@ss', 'cache'],
  ['/run/redis.sock?password=pass', '/run/redis.sock'],
])('%s is named as %s', (url, address) => {
  expect(addressOf(url)).toBe(address);
});

test.each(['a#b', '12#b', '12/b', '12?b'])('a URL with the unescaped password %s is refused', (password) => {
  expect(() => addressOf(`mysql://shop:${password}@db/shop`)).toThrow(/^it isn't a valid URL \(in a password, write/);
});

describeWithServers("On another project's servers", () => {
  let redis: RedisServer;
  let mariadb: MariadbServer;
  let cleanup = new Cleanup();
  const redisUrl = (db = 2): string => `redis://:${PASSWORD}@127.0.0.1:${redis.port}/${db}`;
  const databaseUrl = (user = 'shop'): string => `mysql://${user}:${PASSWORD}@127.0.0.1:${mariadb.port}/shop`;

  beforeAll(async () => {
    [redis, mariadb] = await Promise.all([startRedis({ args: ['--requirepass', PASSWORD] }), startMariadb()]);
    for (const user of ['shop', 'clerk'])
      await queryServer(mariadb.url, `CREATE USER ${user}@localhost IDENTIFIED BY '${PASSWORD}'`);
    await queryServer(mariadb.url, 'GRANT ALL ON *.* TO shop@localhost');
    const client = newRedis(redisUrl());
    await client.mset('session:1', 'theirs', 'test-0123456789abcdef0123:fence', 'of another run');
    client.disconnect();
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    await cleanup.run();
    cleanup = new Cleanup();
  });
  afterAll(() => Promise.all([redis?.stop(), mariadb?.stop()]));

  const command = (args: string[], env: NodeJS.ProcessEnv): Promise<string> =>
    run(process.execPath, args, { env: { ...process.env, REDIS_URL: '', DATABASE_URL: '', ...env }, timeout: 170_000 });

  function setEnv(env: NodeJS.ProcessEnv): void {
    jest.replaceProperty(process, 'env', { ...process.env, REDIS_URL: '', DATABASE_URL: '', ...env });
  }

  function connect(): ReturnType<typeof newRedis> {
    const client = newRedis(redisUrl());
    cleanup.add(() => client.disconnect());
    return client;
  }

  async function contents(): Promise<unknown> {
    const client = connect();
    const sizes = (await client.info('keyspace')).match(/db\d+:keys=\d+/g);
    return [sizes, (await client.keys('*')).sort(), await queryServer(mariadb.url, 'SHOW DATABASES')];
  }

  /** The port of a server that accepts connections, and does only this with them. */
  async function portThat(handle: (socket: Socket) => void): Promise<number> {
    const server = createServer((socket) => handle(socket.on('error', () => {}).resume())).listen(0, '127.0.0.1');
    cleanup.add(() => server.close());
    await once(server, 'listening');
    return (server.address() as AddressInfo).port;
  }

  test('the tests name them, send no MONITOR, and leave them as they were', async () => {
    const before = await contents();
    const specs = ['nest/module/module', 'nest/entry-points/bullmq', 'nest/leader/leader', 'support/mariadb'];
    const env = { REDIS_URL: redisUrl(), DATABASE_URL: databaseUrl() };
    const output = await command([...TESTS, ...specs.map((name) => `test/${name}.spec.ts`)], env);
    expect(output).toContain(`127.0.0.1:${redis.port}, from REDIS_URL`);
    expect(output).toContain(`127.0.0.1:${mariadb.port}, from DATABASE_URL`);
    expect(output).not.toContain(PASSWORD);
    expect(await contents()).toEqual(before);
    const commands = await connect().info('commandstats');
    expect([commands.includes('cmdstat_evalsha'), commands.includes('cmdstat_monitor')]).toEqual([true, false]);
  }, 180_000);

  test('a fixture refuses to monitor the shared Redis', async () => {
    setEnv({ TEST_REDIS_URL: redisUrl() });
    await expect(CommandLog.start(connect())).rejects.toThrow('needs a private Redis');
  });

  test('the demo names them, and deletes its own keys and databases', async () => {
    const before = await contents();
    setEnv({ REDIS_URL: redisUrl(), DATABASE_URL: ` ${databaseUrl().replace('mysql', 'MYSQL')}?ssl=true` });
    const [demo, lines] = [new Cleanup(), [] as string[]];
    const { name, database } = await startServers(demo, (line) => lines.push(line));
    await createDatabase(database.url, name, demo);
    await connect().mset(`${name}:on:report`, 1, `{${name}:on:report}:fence`, 1);
    await demo.run();
    expect(lines).toEqual([
      `Using the server at 127.0.0.1:${redis.port}, from REDIS_URL.`,
      `Using the server at 127.0.0.1:${mariadb.port}, from DATABASE_URL.`,
    ]);
    expect(await contents()).toEqual(before);
  });

  test('the demo says in a line each what it has left on servers that have died', async () => {
    await using ownRedis = await startRedis();
    await using ownMariadb = await startMariadb();
    const env = { ...process.env, REDIS_URL: ownRedis.url, DATABASE_URL: ownMariadb.url };
    const demo = new Child(process.execPath, DEMO, { cwd: root, env });
    cleanup.add(() => demo.stop());
    await demo.printed(/Watch the first sales/);
    demo.kill('SIGSTOP');
    await Promise.all([ownRedis.kill(), ownMariadb.kill()]);
    demo.kill('SIGINT');
    await demo.stop(60_000);
    expect(demo.output).toMatch(/^Can't clean up at REDIS_URL: .* the keys with flash_sale_demo_\w+ in/m);
    expect(demo.output).toMatch(/^Can't clean up at DATABASE_URL: .* the databases with flash_sale_demo_\w+ in/m);
    expect(demo.output).not.toMatch(/^ +at /m);
  }, 180_000);

  test('the demo ends without an error after its private database has died', async () => {
    setEnv({ REDIS_URL: redisUrl() });
    const errors: unknown[] = [];
    const demo = new Cleanup((error) => errors.push(error));
    const { name, database } = await startServers(demo, () => {});
    await (await createDatabase(database.url, name, demo)).rows('SELECT 1');
    await (database as MariadbServer).kill();
    await demo.run();
    expect(errors).toEqual([]);
  }, 180_000);

  test('a postgres:// URL gives the tests and the demo a private server', async () => {
    const env = { DATABASE_URL: `postgres://shop:${PASSWORD}@127.0.0.1:${await freePort()}/shop` };
    const notice = "DATABASE_URL isn't a mysql:// URL, so a private server is used instead.";
    const output = await command([...TESTS, 'test/support/servers/mariadb.spec.ts'], env);
    expect(output).toContain(notice);
    expect(output).toContain('\n1 passed');
    setEnv(env);
    const lines: string[] = [];
    const { database } = await startServers(cleanup, (line) => lines.push(line));
    expect(lines).toEqual([notice]);
    expect(await queryServer(database.url, 'SELECT 1 AS up')).toEqual([{ up: 1 }]);
  }, 180_000);

  const at = (scheme: string, port: number): string => `${scheme}://shop:${PASSWORD}@127.0.0.1:${port}`;

  test.each<[string, string, () => string | Promise<string>]>([
    ['REDIS_URL', 'ECONNREFUSED', async () => at('redis', await freePort())],
    ['REDIS_URL', 'timed out', async () => at('redis', await portThat(() => {}))],
    ['REDIS_URL', 'closed', async () => at('redis', await portThat((socket) => socket.end()))],
    ['REDIS_URL', 'WRONGPASS', () => at('redis', redis.port)],
    ['REDIS_URL', 'NOAUTH', () => redis.url],
    ['REDIS_URL', 'out of range', () => redisUrl(99)],
    ['REDIS_URL', 'start with redis://', () => at('http', redis.port)],
    ['REDIS_URL', 'valid URL', () => redisUrl().replace('@', '#@')],
    ['DATABASE_URL', 'ECONNREFUSED', async () => at('mysql', await freePort())],
    ['DATABASE_URL', 'ETIMEDOUT', async () => at('mysql', await portThat(() => {}))],
    ['DATABASE_URL', 'Access denied', () => databaseUrl('nobody')],
    ['DATABASE_URL', 'valid URL', () => databaseUrl().replace('@', '#@')],
  ])('a %s is refused with "%s", and without its password', async (variable, reason, url) => {
    setEnv({ [variable]: await url() });
    const message = new RegExp(`^(?!.*${PASSWORD})Can't use ${variable}: .*${reason}.*unset it`);
    await expect(startServers(cleanup, () => {})).rejects.toThrow(message);
  });

  test.each([
    ['demo', DEMO],
    ['tests', [...TESTS, SMALL_SPEC]],
  ])('a user who may not create databases ends the %s with one line', async (_, args) => {
    await expect(command(args, { DATABASE_URL: databaseUrl('clerk') })).rejects.toThrow(
      /\(code 1\)[^]*\nCan't use DATABASE_URL: Access denied .* to database .*private server.\n$/,
    );
  });
});
