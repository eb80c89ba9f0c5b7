import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createConnection, type Connection } from 'mysql2/promise';
import { createLockClient, type LockClient } from 'nestjs-redis-lock/core';
import { watchCron, watchedSeconds, type CronResult } from '../../scripts/demo/cron.ts';
import { killRun } from '../../scripts/demo/killed-run.ts';
import { Cleanup } from '../../testkit/cleanup.ts';
import { createDatabase, type Database } from '../../testkit/sale/database.ts';
import type { Firing } from '../../testkit/sale/node.ts';
import { Nodes } from '../../testkit/sale/nodes.ts';
import { startMariadb, startRedis } from '../../testkit/servers/index.ts';
import { describeWithServers } from '../support/servers/redis.js';
import { deferred, waitFor } from '../support/time/wait-for.js';

const TASK = 'pending-orders';
const TIMEOUT_MS = 180_000;

describeWithServers("The demo's check of the scheduled task", () => {
  const cleanup = new Cleanup();
  let database: Database;
  let sql: Connection;
  let nodes: Nodes;
  let locks: LockClient;

  beforeAll(async () => {
    const mariadb = await startMariadb();
    cleanup.add(() => mariadb.stop());
    const redis = await startRedis();
    cleanup.add(() => redis.stop());
    database = await createDatabase(mariadb.url, 'task', cleanup);
    sql = await createConnection(database.url);
    cleanup.add(() => sql.end());
    nodes = await Nodes.start(2, { REDIS_URL: redis.url, REDIS_PREFIX: 'task', DATABASE_URL: database.url }, cleanup);
    locks = createLockClient({ connection: redis.url, prefix: 'task:lock' });
    cleanup.add(() => locks.close());
  }, TIMEOUT_MS);

  afterAll(() => cleanup.run());

  const firings = async (): Promise<Firing[]> => (await nodes.stats()).flatMap((stats) => stats.firings);

  /** Waits until the task has been due this many more times. */
  async function passTicks(count: number): Promise<void> {
    const end = Date.now() + 1_000 * count;
    await waitFor(async () => (await firings()).some(({ at }) => at > end), { timeoutMs: 60_000 });
  }

  /** Blocks the next run in its query, until the test unlocks the table. */
  async function blockRun(): Promise<void> {
    await sql.query('LOCK TABLES voucher_order WRITE');
    await waitFor(() => isBlocked('SELECT COUNT'));
  }

  async function isBlocked(query: string): Promise<boolean> {
    const blocked = "SELECT info FROM information_schema.processlist WHERE state LIKE 'Waiting for table%'";
    return (await database.rows(blocked)).some(({ info }: { info: string }) => info.startsWith(query));
  }

  /** Starts the watch, and returns in its first second. */
  async function startWatch(): Promise<{ result: Promise<CronResult>; lastSecond: Promise<void> }> {
    const [first, last] = [deferred(), deferred()];
    const result = watchCron(nodes, (second) => (second === watchedSeconds - 1 ? last : first).resolve());
    await first.promise;
    return { result, lastSecond: last.promise };
  }

  test(
    'accounts for the ticks during a slow run, also if the library reports them after the watch',
    async () => {
      const { result, lastSecond } = await startWatch();
      await blockRun();
      await lastSecond;
      await passTicks(2);
      await sql.query('UNLOCK TABLES');
      const { runs, missed, ...rest } = await result;
      expect(rest).toMatchObject({ ticks: watchedSeconds, firedOn: 2, lost: 0, doubled: 0 });
      expect(missed).toBeGreaterThan(1);
      expect(runs + missed).toBe(watchedSeconds);
    },
    TIMEOUT_MS,
  );

  test(
    'finds a tick that ran twice, and ticks that neither ran nor were reported',
    async () => {
      const startedAt = Date.now();
      const { result } = await startWatch();
      const isWatched = ({ tick = 0, done }: Firing): boolean => tick > startedAt + 3_000 && done === true;
      const { tick } = await waitFor(async () => (await firings()).find(isWatched));
      // The library neither runs nor reports the ticks during a pause.
      await locks.pauseTask(TASK);
      await waitFor(async () => (await locks.runTask(TASK, { tick })).ran);
      await passTicks(3);
      await locks.resumeTask(TASK);
      const { doubled, lost } = await result;
      expect(doubled).toBe(1);
      expect(lost).toBeGreaterThan(0);
    },
    TIMEOUT_MS,
  );

  test(
    'kills the node of a slow run that began several ticks ago',
    async () => {
      await blockRun();
      await passTicks(3);
      const killed = killRun({ nodes, database });
      // The database serves a waiting table lock before a waiting read, so the run stays blocked.
      await waitFor(() => isBlocked('LOCK TABLES'));
      await sql.query('UNLOCK TABLES');
      expect(await killed).toMatchObject({ attempt: 2 });
    },
    TIMEOUT_MS,
  );
});
