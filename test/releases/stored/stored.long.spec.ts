// Opens what each format's commit has stored. The data is loaded unchanged, and the clocks are set back to its capture.
import { inspect } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { instanceToPlain } from 'class-transformer';
import type { Redis } from 'ioredis';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import * as library from 'nestjs-redis-lock';
import { isCandidateMember } from '../../../libs/redis-lock/src/store/layout.js';
import { lookScript } from '../../../libs/redis-lock/src/store/redis/scripts/key-contents.js';
import { Cleanup } from '../../../testkit/cleanup.ts';
import { startMariadb, startRedis } from '../../../testkit/servers/index.ts';
import { startNodes } from '../../../testkit/topologies/index.ts';
import {
  describeWithFaketime,
  describeWithMariadbServer,
  LONG_COMMAND_TIMEOUT,
  newRedis,
} from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { today } from '../support/checkout.js';
import { SaleNode } from '../support/sale-node.js';
import { loadKeys, readFixture, type AppFixture, type LibraryFixture } from './fixture.js';
import { FORMATS, stores } from './formats.js';
import { REQUESTS, startRoutes, TIMED_OUT, type Routes } from './routes.js';
import {
  Account,
  BUYERS,
  CATALOGUE,
  clockOffsetTo,
  dailyJob,
  HOST,
  KEYS,
  LINKED_RESULT,
  MONDAY,
  PAYMENT,
  RESULTS,
  setClock,
  THURSDAY,
  TUESDAY,
  TYPED_RESULT,
  VALUE_RESULTS,
  WEDNESDAY,
} from './scene.js';

const OPTIONS = { wait: 0, commandTimeout: LONG_COMMAND_TIMEOUT, shutdown: { drain: 0 }, logger: { warn: () => {} } };
const START_TIMEOUT_MS = 300_000;
const SCHEDULE = '0 2 * * * UTC';
const PURCHASED = { status: 400, body: { message: 'User has already purchased' } };

/** Matches a time in the 10 s after a tick. */
const soonAfter = (tick: number): unknown => expect.closeTo(tick + 5_000 - 1, -4);
const ranAt = (tick: number, failed = false): object => ({ at: soonAfter(tick), host: HOST, failed });

/** MONITOR doubles a backslash, and writes other bytes than ASCII in hex. */
function unescapeMonitor(text: string): string {
  const bytes = text.replace(/\\(?:x(..)|\\)/g, (_, hex?: string) =>
    hex ? String.fromCodePoint(parseInt(hex, 16)) : '\\',
  );
  return Buffer.from(bytes, 'latin1').toString();
}

for (const { commit, hasNewDatabase } of FORMATS) {
  const name = commit.slice(0, 7);
  describeWithFaketime(`What ${name} stored`, () => {
    describe('with the library:', () => {
      libraryTests(name);
    });
    if (hasNewDatabase) describeWithMariadbServer('with the example app:', () => appTests(name));
  });
}

function libraryTests(name: string): void {
  const has = (first: string): boolean => stores(name, first);
  const fixture = JSON.parse(readFixture(name, 'json')) as LibraryFixture;
  const { tokens, serialized } = fixture;
  const cleanup = new Cleanup();
  const unread = new Set(fixture.keys.map(({ key }) => key));
  let afterTest: Cleanup;
  let urls: string[];
  let redis: Redis;
  let nodes: Redis[];
  let locks: library.LockClient;

  function client(store: library.LockClientOptions = { connection: urls[0]! }): library.LockClient {
    // One result's key is "result:undefined" on purpose.
    const opened = library.createLockClient({ ...OPTIONS, ...store, warnings: { IDEMPOTENT_VALUE_MISSING: 'off' } });
    afterTest.add(() => opened.close());
    return opened;
  }

  /** Calls a task as its job does at a tick. */
  function runAt(tick: number, task: string, on = locks): Promise<string | undefined> {
    setClock(tick + 2_000);
    const job = dailyJob();
    afterTest.add(() => job.stop());
    job.lastExecution = new Date(tick);
    return on.guard(task, () => 'ran').call(job);
  }

  const statusOf = async (task: string): Promise<library.TaskStatus | undefined> =>
    (await client().listTasks()).find((each) => each.name === task);

  beforeAll(async () => {
    const servers = await startNodes(4, { clockOffset: clockOffsetTo(fixture.at) });
    cleanup.add(() => Promise.all(servers.map((server) => server.stop())));
    urls = servers.map(({ url }) => url);
    [redis, ...nodes] = urls.map((url) => newRedis(url)) as [Redis, ...Redis[]];
    await redis.ping();
    const monitor = await redis.monitor();
    cleanup.add(() => [monitor, redis, ...nodes].forEach((each) => each.disconnect()));
    monitor.on('monitor', (_, [command = '', script, ...args]: string[]) => {
      // A list only looks at the type of each key.
      if (!/^eval/i.test(command) || script === lookScript.sha || script === lookScript.lua) return;
      for (const key of args) unread.delete(unescapeMonitor(key));
    });
  });

  afterAll(() => cleanup.run());

  beforeEach(async () => {
    afterTest = new Cleanup();
    afterTest.add(setClock(fixture.at));
    await loadKeys(redis, fixture.keys);
    locks = client();
  });

  afterEach(() => afterTest.run());

  describe('locks', () => {
    test.each([...KEYS, 'leader'])('%s is held, and passes on with a higher token', async (key) => {
      const holders = [{ token: tokens[key], host: HOST, mode: 'lock' }];
      await expect(locks.acquire(key)).rejects.toMatchObject({ code: 'LOCK_BUSY' });
      expect((await locks.list()).locks.find((lock) => lock.key === key)).toMatchObject({ holders });
      expect(await locks.forceRelease(key)).toMatchObject({ released: holders });
      expect((await locks.acquire(key)).fencingToken).toBeGreaterThan(tokens[key]!);
    });

    test('a cooldown lasts', async () => {
      await expect(locks.acquire('cooldown')).rejects.toMatchObject({ holder: { holder: 'minHold' } });
    });

    test('a queue keeps its order', async () => {
      const [, first, , second] = fixture.keys.find(({ key }) => key === 'lock:{queued}:queue')!.values;
      expect(await locks.inspect('queued')).toMatchObject({
        holders: [{ token: tokens['queued'] }],
        waiters: [first, second].map((member) => ({ member, host: HOST, listening: false })),
      });
      const next = locks.acquire('queued', { wait: '30s' });
      await waitFor(async () => (await locks.inspect('queued')).waiters[2]?.listening);
      await locks.forceRelease('queued');
      expect((await next).fencingToken).toBeGreaterThan(tokens['queued']!);
    });

    if (has('d9a499c'))
      test("an election's candidate is told from a caller", async () => {
        const marksOf = async (key: string): Promise<boolean[]> =>
          (await locks.inspect(key)).waiters.map(({ member }) => isCandidateMember(member));
        expect([await marksOf('contested'), await marksOf('queued')]).toEqual([[true], [false, false]]);
      });

    test('permits are counted', async () => {
      const semaphore = await locks.inspect('semaphore');
      expect(semaphore).toMatchObject({
        kind: 'semaphore',
        permits: 3,
        holders: [{ token: tokens['semaphore'], permits: 2 }],
        waiters: [{ permits: 3 }],
      });
      await locks.forceRelease('semaphore', { member: semaphore.waiters[0]!.member });
      expect(await locks.tryAcquire('semaphore', { permits: 3, take: 2 })).toBeNull();
      expect(await locks.tryAcquire('semaphore', { permits: 3 })).not.toBeNull();
      expect(await locks.tryAcquire('semaphore', { permits: 3 })).toBeNull();
    });

    test('a reader admits readers only, and a writer nobody', async () => {
      for (const mode of ['read', 'write'] as const) {
        // The first release didn't store a lock's limit, which tells a reader from the holder of one permit.
        const shown = mode === 'read' && !has('8f68022') ? 'semaphore' : mode;
        expect((await locks.inspect(mode)).holders).toMatchObject([{ token: tokens[mode], mode: shown }]);
        expect(await locks.tryAcquire(mode, { mode: 'write' })).toBeNull();
      }
      expect(await locks.tryAcquire('write', { mode: 'read' })).toBeNull();
      expect(await locks.tryAcquire('read', { mode: 'read' })).not.toBeNull();
    });

    test('a joined lock can be joined, and stays with its two holders', async () => {
      const token = tokens['joined'];
      const lock = await locks.join(serialized.joined);
      expect([lock.fencingToken, await lock.release()]).toEqual([token, 'released']);
      expect((await locks.inspect('joined')).holders).toMatchObject([{ token }, { token }]);
      expect(await locks.tryAcquire('joined')).toBeNull();
    });

    test('a lock that was handed off waits to be joined', async () => {
      expect(await locks.tryAcquire('handed')).toBeNull();
      const lock = await locks.join(serialized.handed);
      expect([lock.fencingToken, await lock.release()]).toEqual([tokens['handed'], 'released']);
      expect(await locks.tryAcquire('handed')).not.toBeNull();
    });

    test("a lock whose grant couldn't be published passes on", async () => {
      const queue = fixture.keys.find(({ key }) => key === 'lock:{unpublished}:queue');
      expect(queue?.ttl === -1).toBe(name === '8073787');
      await locks.acquire('unpublished', { wait: '30s' });
      expect(await locks.inspect('unpublished')).toMatchObject({ holders: [{ pid: process.pid }], waiters: [] });
    });

    test.each<[string, (token: number) => Promise<void>]>([
      ['fence', (token) => locks.fence('account', token)],
      ['fencedSet', (token) => library.fencedSet(redis, 'balance', '0', token)],
      ['fencedDel', (token) => library.fencedDel(redis, '{user:7}:draft', token)],
    ])('%s rejects an older token', async (_, write) => {
      await expect(write(19)).rejects.toMatchObject({ code: 'LOCK_FENCED', newerToken: 20 });
      expect(await redis.get('balance')).toBe('100');
      await write(20);
    });
  });

  describe('results', () => {
    test.each(RESULTS)('%s is replayed', async (key, result) => {
      expect(await locks.idempotent(`result:${key}`, () => 'ran again')).toEqual(result);
    });

    if (has('c8c93ec')) {
      test('a result gets its dates and classes back', async () => {
        const { at, customer, card } = await locks.idempotent<typeof TYPED_RESULT>('result:typed', () => ({}) as never);
        expect([at, customer instanceof Account]).toEqual([[new Date(MONDAY)], true]);
        expect([instanceToPlain(customer), JSON.stringify(card)]).toEqual([{ id: 7 }, '{"pin":"secret"}']);
        expect(() => customer.label).toThrow(library.LockAnswerNotKeptError);
        expect(() => instanceToPlain(card)).toThrow(library.LockAnswerNotKeptError);
      });
    }

    if (has('b752980')) {
      test('a result with long paths gets its dates back', async () => {
        expect(await locks.idempotent('result:linked', () => 'ran again')).toEqual(LINKED_RESULT);
      });
    }

    if (has('ac4c625')) {
      test('a result gets the subtype back that a discriminator names', async () => {
        const wallet = await locks.idempotent('result:subtyped', () => ({}));
        expect(instanceToPlain(wallet)).toEqual({ means: { iban: 'DE89', kind: 'transfer' } });
      });
    }

    if (has('22b6056')) {
      test.each(VALUE_RESULTS)('a result gets its values back from %s', async (key, result) => {
        const repeat = await locks.idempotent(`result:${key}`, (): unknown[] => []);
        expect(inspect(repeat, { depth: 4 })).toBe(inspect(result, { depth: 4 }));
      });
    }

    test.each(['tooLarge', 'notJson'])('a call whose result was %s counts as done', async (reason) => {
      await expect(locks.idempotent(`result:${reason}`, () => 'ran again')).rejects.toMatchObject({ reason });
    });
  });

  describe('responses', () => {
    const by = name;
    let routes: Routes;
    const replay = async (request: Parameters<Routes['post']>[0]): Promise<unknown[]> => {
      const response = await routes.post(request);
      return [response.status, await response.text(), response.headers.get('location')];
    };
    const paid = [201, JSON.stringify({ by }), `/${by}`];

    beforeAll(async () => {
      const module = library.RedisLockModule.forRoot({ ...OPTIONS, connection: urls[0]! });
      routes = await startRoutes(today, library, [module]);
    });

    afterAll(() => routes.close());

    test.each(['bare', 'quoted', 'repeated', 'buffer', 'rawBody', 'rawBodyBesideDefault'] as const)(
      'the request "%s" is replayed',
      async (request) => {
        expect([await replay(REQUESTS[request]), await replay(REQUESTS[request])]).toEqual([paid, paid]);
      },
    );

    if (has('c8c93ec')) {
      test('a request that timed out stays in doubt', async () => {
        expect(await replay(TIMED_OUT)).toEqual([409, expect.stringContaining('IDEMPOTENCY_OUTCOME_UNKNOWN'), null]);
      });
    }

    test('a list of keys gets its stored response, or is refused', async () => {
      const refused = [400, expect.stringContaining('IDEMPOTENCY_KEY_INVALID'), null];
      expect(await replay(REQUESTS.list)).toEqual(has('78974f5') ? refused : paid);
    });

    test.each([
      ['wrapped', { data: { by } }],
      ['unread', { by, text: REQUESTS.unread.body }],
      ['method', { by, id: '7' }],
      // Until abe6745, such a body wasn't stored, though its length was.
      ['written', has('abe6745') ? { by } : undefined],
    ] as const)('the request "%s" gets the body %j', async (request, body) => {
      expect(await replay(REQUESTS[request])).toEqual([201, JSON.stringify(body) ?? '', null]);
    });

    test.each(['bare', 'quoted', 'buffer', ...(has('abe6745') ? (['rawBody', 'unread'] as const) : [])] as const)(
      'the key of "%s" is refused for another body',
      async (request) => {
        expect((await routes.post({ ...REQUESTS[request], body: '{"cents":1}' })).status).toBe(422);
      },
    );
  });

  describe('tasks', () => {
    const reports = has('78974f5') ? [WEDNESDAY, MONDAY] : has('8f68022') ? [WEDNESDAY] : [];

    test("a tick or an interval that has run doesn't run again", async () => {
      for (const task of ['report', 'import', ...(has('abe6745') ? ['sync'] : [])])
        expect(await runAt(WEDNESDAY, task)).toBeUndefined();
      expect(await locks.guard('cleanup', () => 'ran', { every: '1h' })()).toBeUndefined();
    });

    test('the next run is added to the stored ones', async () => {
      expect(await runAt(THURSDAY, 'report')).toBe('ran');
      await redis.del('lock:{scheduler:report:runs}:trace');
      expect((await statusOf('report'))?.runs).toMatchObject([
        { tick: THURSDAY, pid: process.pid },
        ...reports.map((tick) => ranAt(tick)),
      ]);
    });

    test('Redlock has its lock, its tick and its runs', async () => {
      await Promise.all(nodes.map((node, index) => loadKeys(node, fixture.redlock[index]!)));
      const redlock = client({ nodes: urls.slice(1), nodeTimeout: '5s' });
      expect(await redlock.tryAcquire('redlock')).toBeNull();
      expect((await redlock.inspect('redlock')).holders).toMatchObject([{ token: tokens['redlock'], host: HOST }]);
      expect(await runAt(WEDNESDAY, 'report', redlock)).toBeUndefined();
      expect(await runAt(THURSDAY, 'report', redlock)).toBe('ran');
      const runs = await waitFor(async () => {
        const texts = await Promise.all(nodes.map((node) => node.get('lock:{scheduler:report:runs}:trace')));
        return texts.find((text) => text?.includes(String(THURSDAY)));
      });
      expect(JSON.parse(runs)).toMatchObject([{ tick: THURSDAY }, ...reports.map((tick) => ranAt(tick))]);
    });

    if (!has('8f68022')) return;

    test('plain tasks are listed with their runs', async () => {
      expect(await statusOf('report')).toMatchObject({
        runs: reports.map((tick) => ranAt(tick)),
        lastSuccess: soonAfter(WEDNESDAY),
        schedule: has('78974f5') ? SCHEDULE : undefined,
        nextTick: has('78974f5') ? THURSDAY : undefined,
        missed: has('c7e9f4f') ? { tick: TUESDAY, count: 1 } : undefined,
      });
      expect(await statusOf('cleanup')).toMatchObject({
        runs: [ranAt(WEDNESDAY)],
        schedule: has('78974f5') ? 'every 3600000 ms' : undefined,
      });
    });

    if (!has('abe6745')) return;

    test('a task with catchUp has its schedule, runs, missed tick and pause', async () => {
      expect(await statusOf('sync')).toMatchObject({
        schedule: SCHEDULE,
        runs: [WEDNESDAY, MONDAY].map((tick) => ({ ...ranAt(tick), tick, attempt: 1 })),
        missed: { tick: TUESDAY, count: 1 },
        pause: has('78974f5') ? { by: 'ops', until: WEDNESDAY + 8 * 3_600_000 } : undefined,
      });
    });

    test('a failed tick is left alone by a node without attempts, and retried by one with them', async () => {
      const failed = { ...ranAt(WEDNESDAY, true), tick: WEDNESDAY, attempt: 1 };
      const retry = { tick: WEDNESDAY, attempt: 2, at: soonAfter(WEDNESDAY) };
      expect(await statusOf('export')).toMatchObject({ runs: [failed], lastFailure: failed, retry });
      locks.guard('export', () => {});
      await locks.runTask('export', { by: 'ops' });
      await locks.close();
      expect(await statusOf('export')).toMatchObject({ runs: [{ by: 'ops' }, failed], retry });

      const job = dailyJob();
      afterTest.add(() => job.stop());
      client().guard('export', () => {}, { attempts: 3, job: () => job });
      const { runs } = await waitFor(async () => {
        const status = await statusOf('export');
        return status?.runs.length === 3 && !status.retry && status.runs[0]?.ms !== undefined && status;
      });
      expect(runs[0]).toMatchObject({ tick: WEDNESDAY, attempt: 2, failed: false });
    });

    if (!has('78974f5')) return;

    test('a run is in progress, until its lock is gone', async () => {
      expect(await statusOf('import')).toMatchObject({ runs: [ranAt(WEDNESDAY)], health: { state: 'running' } });
      await locks.forceRelease('scheduler:import');
      expect((await statusOf('import'))?.runs).toMatchObject([{ tick: WEDNESDAY, failed: true, abandoned: true }]);
    });

    test("an exhausted tick has its error, and a listener's rerun", async () => {
      const failed = { ...ranAt(WEDNESDAY, true), error: 'Error: broke', exhausted: true };
      const rerun = { ...ranAt(WEDNESDAY), tick: WEDNESDAY, by: 'ops', ...(has('767d4c2') && { byListener: true }) };
      const runs = has('01d2510') ? [rerun, failed] : [failed];
      expect(await statusOf('mail')).toMatchObject({ runs, lastFailure: failed, retry: undefined });
    });
  });

  test('every key has been read, except for copies and the locks of ticks', async () => {
    const stored = new Set(fixture.keys.map(({ key }) => key));
    // A copy is a task's runs beside its record, or a response under its raw header beside the one under its key.
    const isCopy = (key: string): boolean =>
      (key.endsWith(':runs}:trace') && stored.has(key.replace(':runs}:trace', '}:answer'))) ||
      (/"|, twice/.test(key) && stored.has(key.replace(/"|, twice/g, '')));
    const isTick = (key: string): boolean => /^lock:\{scheduler:\w+:\d{4}-/.test(key);
    expect([...unread].filter((key) => !isCopy(key) && !isTick(key))).toEqual([]);
  });
}

function appTests(name: string): void {
  const hasQueue = stores(name, '8f68022');
  const { at, keys, orders, reserved } = JSON.parse(readFixture(name, 'app.json')) as AppFixture;
  const stored = (key: string): unknown =>
    JSON.parse(keys.find((each) => each.key === `flash-sale:${key}`)!.values[0]!);
  const cleanup = new Cleanup();
  const tables = new Map<string, RowDataPacket[]>();
  let database: Connection;
  let redis: Redis;
  let node: SaleNode;
  let buyerLock: library.LockHandle;

  const rows = async (sql: string): Promise<RowDataPacket[]> => (await database.query<RowDataPacket[]>(sql))[0];
  const get = async (path: string): Promise<Record<string, unknown>> => (await node.send('GET', path)).body;

  beforeAll(async () => {
    const clockOffset = clockOffsetTo(at);
    const [server, mariadb] = await Promise.all([startRedis({ clockOffset }), startMariadb()]);
    cleanup.add(() => Promise.all([server.stop(), mariadb.stop()]));
    // Values as text, so that an id may change its type of column.
    const typeCast = (field: { string(encoding: string): string | null }): unknown => field.string('utf8');
    database = await createConnection({ uri: mariadb.url, multipleStatements: true, typeCast });
    cleanup.add(() => database.end());
    await database.query(readFixture(name, 'app.sql'));
    for (const table of (await rows('SHOW TABLES')).flatMap((row) => Object.values<string>(row)))
      tables.set(table, await rows(`SELECT * FROM ${table}`));
    redis = newRedis(server.url);
    cleanup.add(() => redis.disconnect());
    await loadKeys(redis, keys);

    // These locks keep the app from replacing the rate and the report, and from persisting the reserved order.
    const locks = library.createLockClient({
      ...OPTIONS,
      connection: server.url,
      prefix: 'flash-sale:lock',
      ttl: '5m',
    });
    cleanup.add(() => locks.close());
    await locks.acquire(['exchange-rates', 'scheduler:pending-orders']);
    buyerLock = await locks.acquire('order:4:1');
    node = new SaleNode(today, { REDIS_URL: server.url, DATABASE_URL: mariadb.url }, clockOffset);
    cleanup.add(() => node.stop());
    await node.listening();
  }, START_TIMEOUT_MS);

  afterAll(() => cleanup.run());

  test('every column of every row is kept', async () => {
    expect(tables.get('voucher_order')).toHaveLength(hasQueue ? 4 : 3);
    for (const [table, before] of tables) {
      expect(await rows(`SELECT * FROM ${table}`)).toEqual(
        expect.arrayContaining(before.map((row) => expect.objectContaining(row))),
      );
    }
    const books = { total: 100, stock: 100 - orders.length, orders: orders.length };
    expect(await get('/voucher-order/seckill/1/books')).toMatchObject(books);
  });

  test('orders are found and processed by their ids', async () => {
    for (const [index, id] of orders.entries()) {
      const time = tables.get('voucher_order')!.find((row) => row['id'] === id)!['createdAt'] as string | undefined;
      const [created] = await rows(`SELECT FLOOR(UNIX_TIMESTAMP(${database.escape(time)}) * 1000) AS ms`);
      const createdAt = name === '8f68022' ? null : new Date(Number(created!['ms'])).toISOString();
      expect(await get(`/voucher-order/${id}`)).toEqual({ orderId: id, status: 'persisted' });
      expect(await node.send('POST', `/orders/${id}/process`)).toMatchObject({
        status: 200,
        body: { id, userId: [...BUYERS, 3][index], voucherId: 1, status: 'completed', createdAt },
      });
    }
  });

  test('the sale goes on, and refuses its buyers', async () => {
    await waitFor(async () => (await get('/voucher-order/seckill/1/books'))['gate'] === 'open');
    for (const route of ['', '/queued'])
      for (const user of BUYERS) expect(await node.buy(user, 1, route)).toMatchObject(PURCHASED);
    expect((await node.buy(5, 1)).status).toBe(201);
  });

  test('stock is deducted from what was left', async () => {
    expect((await node.send('POST', '/stock/1/deduct', { quantity: 2 })).body).toEqual({ stock: 5 });
  });

  if (!hasQueue) return;

  test('the catalogue, the rate and the report are served', async () => {
    expect(await get('/catalogue')).toEqual(CATALOGUE);
    expect(await get('/rates')).toEqual(stored('exchange-rate'));
    expect(await get('/report')).toEqual(stored('pending-orders'));
  });

  test('a payment is replayed without the database', async () => {
    await database.query('DELETE FROM payment');
    const { body } = await node.send('POST', '/payments/callback', PAYMENT);
    expect(body).toEqual({ ...PAYMENT, bookedAt: expect.stringMatching(/^2026-03-04T02:00:/) });
    expect(await rows('SELECT * FROM payment')).toEqual([]);
  });

  test('a reservation counts, and becomes an order', async () => {
    expect(await get(`/voucher-order/${reserved}`)).toMatchObject({ status: 'reserved' });
    expect(await node.buy(4, 1, '/queued')).toMatchObject(PURCHASED);
    await buyerLock.release();
    await waitFor(async () => (await get(`/voucher-order/${reserved}`))['status'] === 'persisted');
    expect(await rows('SELECT id FROM voucher_order WHERE userId = 4')).toEqual([{ id: reserved }]);
  });
}
