import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { TestApp } from '../../apps/flash-sale/test/test-app.js';
import { startMariadb, startRedis, type MariadbServer, type RedisServer } from '../../testkit/servers/index.ts';
import { describeWithServers } from '../support/servers/redis.js';

/** mysql2's default. */
const POOL_SIZE = 10;

describeWithServers("A node's connections to the database", () => {
  let mariadb: MariadbServer;
  let redis: RedisServer;
  let admin: Connection;
  let users = 0;
  let node: TestApp;

  beforeAll(async () => {
    [mariadb, redis] = await Promise.all([startMariadb(), startRedis()]);
    admin = await createConnection(mariadb.url);
  });

  afterEach(() => node.close());

  afterAll(async () => {
    admin?.destroy();
    await Promise.all([mariadb?.stop(), redis?.stop()]);
  });

  const urlOf = (username: string): string => Object.assign(new URL(mariadb.url), { username }).href;

  /** Starts the node as a new user, who may have this many connections. Returns that user's name. */
  async function start(limit: number): Promise<string> {
    const user = `node${++users}`;
    await admin.query("CREATE USER ?@'127.0.0.1' WITH MAX_USER_CONNECTIONS ?", [user, limit]);
    await admin.query("GRANT ALL ON ??.* TO ?@'127.0.0.1'", [new URL(mariadb.url).pathname.slice(1), user]);
    node = await TestApp.start(urlOf(user), user, { REDIS_URL: redis.url });
    return user;
  }

  async function statusesOfCrowd(): Promise<Set<number>> {
    const voucherId = await node.newVoucher({ stock: 50 });
    const responses = await Promise.all(Array.from({ length: 50 }, (_, user) => node.buy(voucherId, '', user + 1)));
    return new Set(responses.map(({ status }) => status));
  }

  test('fit into a budget of one pool, and keep selling when the database accepts no more', async () => {
    const user = await start(POOL_SIZE);
    // Fills the pool.
    await Promise.all(Array.from({ length: POOL_SIZE }, () => node.vouchers.query('DO SLEEP(1)')));
    expect(await statusesOfCrowd()).toEqual(new Set([201]));
    await admin.query("ALTER USER ?@'127.0.0.1' WITH MAX_USER_CONNECTIONS 1", [user]);
    expect(await statusesOfCrowd()).toEqual(new Set([201]));
    expect((await node.get('/health/ready')).status).toBe(200);
  });

  test('cause a 503 when the limit refuses a new one', async () => {
    const user = await start(POOL_SIZE + 1);
    const voucherId = await node.newVoucher();
    const other = await createConnection(urlOf(user));
    try {
      await admin.query("ALTER USER ?@'127.0.0.1' WITH MAX_USER_CONNECTIONS 1", [user]);
      const [rows] = await admin.query<RowDataPacket[]>(
        'SELECT id FROM information_schema.processlist WHERE user = ? AND id <> ?',
        [user, other.threadId],
      );
      for (const { id } of rows) await admin.query('KILL ?', [id]);
      for (let userId = 1; userId <= 2 * POOL_SIZE; userId++) {
        expect(await node.buy(voucherId, '', userId)).toMatchObject({ status: 503 });
      }
    } finally {
      other.destroy();
    }
  });
});
