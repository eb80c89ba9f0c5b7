import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeAll, expect, test } from '@jest/globals';
import { Logger } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { LockService } from 'nestjs-redis-lock';
import { DataSource } from 'typeorm';
import { AppConfig, readConfig } from '../../apps/flash-sale/src/config/app-config.js';
import { StarterModule } from '../../apps/flash-sale/src/starter.module.js';
import { SaleTimesToUtc } from '../../apps/flash-sale/src/upgrade/sale-times-to-utc.js';
import { TestApp } from '../../apps/flash-sale/test/test-app.js';
import { Child } from '../../testkit/child.ts';
import { Cleanup } from '../../testkit/cleanup.ts';
import { describeWithMariadbServer, sharedRedisUrl, uniquePrefix } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { FIRST_RELEASE_DATABASE, SaleDatabase, type BeforeQuery } from './support/sale-database.js';

const MAIN = fileURLToPath(new URL('../../apps/flash-sale/dist/main.js', import.meta.url));
const CONVERTED_BY_1_2 = readFileSync(new URL('support/converted-by-1.2.sql', import.meta.url), 'utf8');

const sales = (begin: string, end: string): object[] => [
  { begin, end },
  { begin, end },
];
const IN_SHANGHAI = sales('2020-01-01 00:00:00', '2100-01-01 00:00:00');
const IN_UTC = sales('2019-12-31 16:00:00', '2099-12-31 16:00:00');

const timesOf = (database: SaleDatabase): Promise<unknown[]> =>
  database.query('SELECT begin, end FROM seckill_voucher ORDER BY id; SELECT timeZone FROM sale_settings');
const stored = (times: object[], timeZone: string): unknown[] => [times, [{ timeZone }]];

describeWithMariadbServer('Sale times in a local zone', () => {
  const newDatabase = SaleDatabase.use();
  let cleanup = new Cleanup();

  beforeAll(() => Logger.overrideLogger(false));
  afterEach(async () => {
    await cleanup.run();
    cleanup = new Cleanup();
  });

  async function databaseOf12(sql = 'DO 0'): Promise<SaleDatabase> {
    const database = await newDatabase(FIRST_RELEASE_DATABASE);
    await database.migrate();
    await database.query(`${CONVERTED_BY_1_2} ${sql}`);
    return database;
  }

  /** Runs only the conversion, as a node that shares no Redis with another. */
  function convert(database: SaleDatabase, beforeQuery?: BeforeQuery): Promise<void> {
    return database.connected({ beforeQuery }, async (source) => {
      const providers = [
        SaleTimesToUtc,
        { provide: DataSource, useValue: source },
        { provide: LockService, useValue: { isLocked: async () => false } },
      ];
      await (await Test.createTestingModule({ providers }).compile()).init();
    });
  }

  /** A process, because setting TZ has no effect inside Jest. */
  function startNode(database: SaleDatabase, TZ: string, REDIS_PREFIX = uniquePrefix()): Child {
    const env = { TZ, REDIS_PREFIX, REDIS_URL: sharedRedisUrl(), DATABASE_URL: database.url, PORT: '0' };
    const node = new Child(process.execPath, [MAIN], { env });
    cleanup.add(() => node.stop());
    return node;
  }

  async function startApp(database: SaleDatabase, prefix?: string): Promise<TestApp> {
    const app = await TestApp.start(database.url, prefix);
    cleanup.add(() => app.close());
    return app;
  }

  test.each([
    ['Asia/Shanghai', 'Asia/Shanghai'],
    ['CST-8', 'local'],
  ])('are converted from the zone of the first node, with TZ=%s', async (TZ, zone) => {
    const database = await newDatabase(FIRST_RELEASE_DATABASE);
    const node = startNode(database, TZ);
    await node.printed(/Listening on/);
    expect(node.output).toContain(`Converted the sale times from ${zone} to UTC`);
    expect(await timesOf(database)).toEqual(stored(IN_UTC, 'UTC'));
  });

  test('are converted from the zone that 1.2 has recorded, whatever the TZ of the node', async () => {
    const database = await databaseOf12();
    await startNode(database, 'America/New_York').printed(/Listening on/);
    expect(await timesOf(database)).toEqual(stored(IN_UTC, 'UTC'));
  });

  test('stay as they are if the first node runs in UTC, and are converted once their zone is named', async () => {
    const database = await newDatabase(FIRST_RELEASE_DATABASE);
    const node = startNode(database, 'UTC');
    await node.printed(/Listening on/);
    await node.stop();
    expect(await timesOf(database)).toEqual(stored(IN_SHANGHAI, 'UTC'));
    await database.query("UPDATE sale_settings SET timeZone = 'Asia/Shanghai'");
    await convert(database);
    expect(await timesOf(database)).toEqual(stored(IN_UTC, 'UTC'));
  });

  test('get the earlier offset where daylight saving skips or repeats them, and stay if they are no real time', async () => {
    const database = await databaseOf12(`UPDATE sale_settings SET timeZone = 'Europe/Berlin'; SET sql_mode = '';
      REPLACE INTO seckill_voucher (id, stock, begin, end) VALUES (1, 1, '2025-03-30 02:30', '2025-10-26 02:30'),
        (2, 1, '0000-00-00', '2025-07-01 12:00'), (3, 1, '1000-01-01', '9999-12-31 23:59:59')`);
    await convert(database);
    const times = [
      { begin: '2025-03-30 01:30:00', end: '2025-10-26 00:30:00' },
      { begin: '0000-00-00 00:00:00', end: '2025-07-01 10:00:00' },
      { begin: '1000-01-01 00:00:00', end: '9999-12-31 23:59:59' },
    ];
    expect(await timesOf(database)).toEqual(stored(times, 'UTC'));
  });

  test('are unchanged after an interruption at any statement, and then converted once', async () => {
    const database = await databaseOf12();
    let last = '';
    for (let allowed = 0; last !== 'COMMIT'; allowed++) {
      let sent = 0;
      const interrupt = (sql: string): void => {
        if (sent++ < allowed) return;
        if (sql !== 'ROLLBACK') last = sql;
        // Nor is the rollback sent, as after a crash.
        throw new Error('interrupted');
      };
      await expect(convert(database, interrupt)).rejects.toThrow('interrupted');
      expect(await timesOf(database)).toEqual(stored(IN_SHANGHAI, 'Asia/Shanghai'));
    }
    await convert(database);
    await convert(database);
    expect(await timesOf(database)).toEqual(stored(IN_UTC, 'UTC'));
  });

  test('are converted once by two nodes that overlap and share no lock', async () => {
    const database = await databaseOf12();
    await database.query('BEGIN; SELECT id FROM seckill_voucher FOR UPDATE');
    const both = Promise.all([convert(database), convert(database)]);
    const waiting = "SELECT id FROM information_schema.PROCESSLIST WHERE info LIKE '%FOR UPDATE'";
    await waitFor(async () => (await database.query(waiting)).length === 2);
    await database.query('COMMIT');
    await both;
    expect(await timesOf(database)).toEqual(stored(IN_UTC, 'UTC'));
  });

  test.each([
    ['Asia/Peking', 'is unknown'],
    ['local', "is another node's TZ"],
  ])('stop a node, and stay unchanged, if their zone is %s', async (zone, problem) => {
    const database = await databaseOf12(`UPDATE sale_settings SET timeZone = '${zone}'`);
    const node = startNode(database, 'UTC');
    await waitFor(() => node.ending === 'code 1');
    expect(node.output).toContain(`"${zone}" ${problem}. Name their zone, as in UPDATE sale_settings SET timeZone`);
    expect(await timesOf(database)).toEqual(stored(IN_SHANGHAI, zone));
  });

  test('stop a node, and stay unchanged, until the running nodes have stopped', async () => {
    const database = await databaseOf12("UPDATE sale_settings SET timeZone = 'UTC'");
    const running = await startApp(database);
    await waitFor(async () => (await running.get('/rates')).status === 200);
    await database.query("UPDATE sale_settings SET timeZone = 'Asia/Shanghai'");
    const node = startNode(database, 'UTC', running.prefix);
    await waitFor(() => node.ending === 'code 1');
    expect(node.output).toContain('Stop all nodes, then start this one');
    expect(await timesOf(database)).toEqual(stored(IN_SHANGHAI, 'Asia/Shanghai'));
    await running.stop();
    await startApp(database, running.prefix);
    expect(await timesOf(database)).toEqual(stored(IN_UTC, 'UTC'));
  });

  test('are left alone by StarterModule, which reads them as UTC', async () => {
    const database = await databaseOf12();
    const env = { REDIS_URL: sharedRedisUrl(), REDIS_PREFIX: uniquePrefix(), DATABASE_URL: database.url };
    const starter = await Test.createTestingModule({ imports: [StarterModule] })
      .overrideProvider(AppConfig)
      .useValue(readConfig(env))
      .compile();
    cleanup.add(() => starter.close());
    await starter.init();
    expect(await timesOf(database)).toEqual(stored(IN_SHANGHAI, 'Asia/Shanghai'));
  });

  test("leave 1.2 its order numbers and its trigger, beside today's UUIDs", async () => {
    const database = await databaseOf12();
    const app = await startApp(database);
    const { orderId } = (await app.buy(1, '', 20)).body;
    expect(orderId).toMatch(/^[\da-f]{8}-[\da-f-]{27}$/);
    await database.query('INSERT INTO voucher_order (userId, voucherId) VALUES (21, 1)');
    for (const [id, userId] of [
      ['2', 7],
      [String(orderId), 20],
      ['10', 21],
    ] as const) {
      expect((await app.post(`/orders/${id}/process`)).body).toMatchObject({ id, userId, status: 'completed' });
    }
    expect(await database.query('SELECT * FROM sale_settings')).toEqual([
      { id: 1, orderIds: 'number', timeZone: 'UTC' },
    ]);
  });
});
