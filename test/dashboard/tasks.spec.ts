import { hostname } from 'node:os';
import { describe, expect, test } from '@jest/globals';
import type { LockDashboardOptions } from 'nestjs-redis-lock/dashboard';
import type { TaskRow } from '../../libs/redis-lock/src/dashboard/frames.js';
import { startNodes } from '../../testkit/topologies/index.ts';
import { NestFixture, PLATFORMS } from '../nest/support/nest-fixture.js';
import type { TestServer } from '../nest/support/test-server.js';
import { CommandLog } from '../support/inspecting/command-log.js';
import { dailyTask } from '../support/workloads/daily-task.js';
import { rejection } from '../support/assertions/outcomes.js';
import { describeWithRedis, describeWithRedisServer, newRedis } from '../support/servers/redis.js';
import { deferred, waitFor } from '../support/time/wait-for.js';
import { ADMIN, AdminGuard, dashboard } from './support/dashboard-app.js';
import { PageStream } from './support/page-stream.js';

const HERE = { host: hostname(), pid: process.pid };
const SAME_ORIGIN = { 'sec-fetch-site': 'same-origin' };

describeWithRedis('Tasks in the dashboard', () => {
  const fixture = NestFixture.use();

  const node = async (options?: Partial<LockDashboardOptions>): Promise<TestServer> =>
    fixture.server({ imports: [dashboard(options)] });

  async function openStream({ url }: TestServer): Promise<PageStream> {
    const stream = await PageStream.open(`${url}/locks?stream`);
    fixture.closeLater(() => stream.close());
    return stream;
  }

  const untilTask = async (page: PageStream, fits: (row: TaskRow) => unknown): Promise<TaskRow> =>
    page.until('the task appears', ({ tasks }) => tasks?.find(fits));

  test('come from Redis when no process has them any more', async () => {
    const gone = fixture.client();
    const task = dailyTask(fixture, gone, 'report');
    await gone.runTask('report');
    task.work = () => Promise.reject(new TypeError('no rows\nsecond line'));
    await rejection(gone.runTask('report', { tick: task.lastTick, by: 'ann' }));
    await gone.pauseTask('report', { by: 'bob' });
    await gone.close();
    expect(await untilTask(await openStream(await node()), () => true)).toMatchObject({
      key: 'scheduler:report',
      schedule: task.schedule,
      lastSuccess: expect.any(Number),
      pause: { by: 'bob' },
      runs: [
        { ...HERE, failed: true, error: 'TypeError: no rows second line', tick: task.lastTick, by: 'ann' },
        { failed: false },
      ],
    });
  });

  test('are sent again only when they change', async () => {
    const server = await node();
    for (const name of ['idle', 'report']) {
      dailyTask(fixture, server.locks, name);
      await server.locks.runTask(name);
    }
    const page = await openStream(server);
    await page.until('all are read', ({ taskList }) => taskList?.isLoading === false);
    page.frames.length = 0;
    await server.locks.pauseTask('report');
    await untilTask(page, ({ pause }) => pause);
    expect(page.frames.flatMap(({ tasks = [] }) => tasks.map(({ key }) => key))).toEqual(['scheduler:report']);
  });

  test('name the process that skipped a task, until that process runs it', async () => {
    const server = await node();
    const tick = server.locks.guard('report', () => undefined, { every: 50 });
    const elsewhere = await fixture.lockElsewhere('scheduler:report');
    await tick();
    const page = await openStream(server);
    expect((await untilTask(page, ({ skipped }) => skipped[0])).skipped).toMatchObject([
      { ...HERE, code: 'LOCK_BUSY' },
    ]);
    await elsewhere.release();
    await tick();
    expect((await untilTask(page, ({ runs }) => runs[0]?.ms !== undefined)).skipped).toEqual([]);
  });

  test('name no process for a tick that was paused', async () => {
    const server = await node();
    const tick = server.locks.guard('report', () => undefined, { every: 50 });
    await server.locks.pauseTask('report');
    await tick();
    expect(await untilTask(await openStream(server), ({ pause }) => pause)).toMatchObject({ runs: [], skipped: [] });
  });

  test('log the error of a run that the page has started, since no caller gets it', async () => {
    const server = await node({ taskActions: true });
    dailyTask(fixture, server.locks, 'report').work = () => Promise.reject(new TypeError('no rows'));
    expect((await server.post('/locks', { action: 'run', task: 'report' }, SAME_ORIGIN)).status).toBe(200);
    const line = await waitFor(() => fixture.logs.of('warn').find((each) => each.includes('TASK_FAILED')));
    expect(line).toMatch(/"report" failed: TypeError: no rows\n +at /);
  });

  test("don't fill the list of locks with the locks of their ticks", async () => {
    const server = await node();
    const client = fixture.client();
    await client.run('scheduler:report:2026-12-25T21:00:00.000Z', () => undefined, { minHold: '1m' });
    await fixture.lockElsewhere('scheduler:report');
    const page = await openStream(server);
    const { changed } = await page.until('locks appear', ({ locks }) => locks?.changed[0] && locks);
    expect(changed.map(({ key }) => key)).toEqual(['scheduler:report']);
  });

  describe.each(PLATFORMS)('on %s', (platform) => {
    test('are run, paused and resumed on behalf of the requesting user', async () => {
      const by = ({ headers }: { headers: Record<string, string> }): string => headers['x-user'] ?? 'nobody';
      const server = await fixture.server({ platform, imports: [dashboard({ taskActions: true, by })] });
      const task = dailyTask(fixture, server.locks, 'report');
      const finish = deferred();
      task.work = async () => finish.promise;
      const post = async (user: string, body: object): Promise<unknown> =>
        (await server.post('/locks', { task: 'report', ...body }, { ...SAME_ORIGIN, 'x-user': user })).json;
      const status = async () => (await server.locks.listTasks())[0];

      expect(await post('ann', { action: 'run', tick: task.lastTick })).toEqual({ started: HERE });
      expect(await post('ann', { action: 'run' })).toEqual({});
      finish.resolve();
      await waitFor(async () => (await status())?.lastSuccess, { what: 'the run has ended' });
      expect(task.ticks).toEqual([task.lastTick]);

      await post('bob', { action: 'pause', until: '8h' });
      const { since = 0, until = 0, by: who } = (await status())?.pause ?? {};
      expect([who, Math.round((until - since) / 60_000)]).toEqual(['bob', 480]);
      await post('cy', { action: 'resume' });
      expect(await status()).toMatchObject({ pause: undefined, resumed: { by: 'cy' }, runs: [{ by: 'ann' }] });
    });
  });

  test.each(['run', 'pause', 'resume'])(
    '%s requires the guard\'s approval, a same-origin request and "taskActions"',
    async (action) => {
      const server = await fixture.server({
        imports: [
          dashboard({ guards: [AdminGuard], taskActions: true }),
          dashboard({ path: 'releases', actions: true }),
        ],
      });
      const task = dailyTask(fixture, server.locks, 'report');
      await server.locks.runTask('report');
      if (action === 'resume') await server.locks.pauseTask('report');
      const before = await server.locks.listTasks();
      const post = async (headers: Record<string, string>, path = '/locks'): Promise<number> =>
        (await server.post(path, { action, task: 'report' }, headers)).status;
      expect(await post(SAME_ORIGIN)).toBe(403);
      expect(await post({ ...ADMIN, 'sec-fetch-site': 'cross-site' })).toBe(403);
      expect(await post({ ...ADMIN, ...SAME_ORIGIN, 'content-type': 'text/plain' })).toBe(415);
      expect(await post(SAME_ORIGIN, '/releases')).toBe(403);
      expect([await server.locks.listTasks(), task.ticks]).toEqual([before, [undefined]]);
      expect(await post({ ...ADMIN, ...SAME_ORIGIN })).toBe(200);
    },
  );

  test('are paused by only one of the operators who confirm at the same time', async () => {
    const server = await node({ taskActions: true });
    await server.locks.runTask(dailyTask(fixture, server.locks, 'report').name);
    const pause = async (until: string): Promise<unknown> =>
      (await server.post('/locks', { action: 'pause', task: 'report', until, seen: null }, SAME_ORIGIN)).json;
    const responses = await Promise.all(['1h', '4h', '8h'].map(pause));
    const refused = { otherPause: (await server.locks.listTasks())[0]?.pause };
    expect(responses.toSorted((a, b) => JSON.stringify(a).length - JSON.stringify(b).length)).toEqual([
      {},
      refused,
      refused,
    ]);
  });

  test('"taskActions" allows no forced release', async () => {
    const server = await node({ taskActions: true });
    await fixture.lockElsewhere('order:7');
    const { status } = await server.post('/locks', { action: 'release', key: 'order:7' }, SAME_ORIGIN);
    expect([status, await fixture.isLocked('order:7')]).toEqual([403, true]);
  });

  test.each([
    [{ action: 'run', task: undefined }, /"task"/],
    [{ action: 'run', tick: 'yesterday' }, /"tick"/],
    [{ action: 'run', tick: 8e12 }, /tick/],
    [{ action: 'pause', until: 5 }, /"until"/],
    [{ action: 'pause', seen: 5 }, /"seen"/],
    [{ action: 'pause', until: 'tonight' }, /until/],
    [{ action: 'pause', task: 'reprot' }, /reprot/],
  ])('%j is refused and changes nothing', async (body, says) => {
    const server = await node({ taskActions: true });
    dailyTask(fixture, server.locks, 'report');
    await server.locks.runTask('report');
    const before = await server.locks.listTasks();
    const { status, json } = await server.post('/locks', { task: 'report', ...body }, SAME_ORIGIN);
    expect([status, json]).toMatchObject([400, { message: expect.stringMatching(says) }]);
    expect(await server.locks.listTasks()).toEqual(before);
  });

  test.each([
    [{ action: 'run', task: 'reprot' }, 'unknown_task'],
    [{ action: 'pause', task: 'reprot' }, 'unknown_task'],
    [{ action: 'run', task: 'report', tick: 8e12 }, 'unknown_tick'],
    [{ action: 'run', task: 'report', tick: Date.UTC(2020, 0, 1, 0, 7) }, 'unknown_tick'],
    [{ action: 'run', task: 'poll', tick: Date.UTC(2020, 0) }, 'unknown_tick'],
  ])('%j is refused with the reason %s, which a page can translate', async (body, reason) => {
    const [server, other] = [await node({ taskActions: true }), fixture.client()];
    await other.runTask(dailyTask(fixture, other, 'report').name);
    const poll = other.guard('poll', () => undefined, { every: 50 });
    fixture.closeLater(() => void poll);
    await poll();
    expect((await server.post('/locks', body, SAME_ORIGIN)).json).toMatchObject({ reason });
  });

  describeWithRedisServer('when Redis refuses writes', () => {
    test.each([
      { action: 'release', key: 'order:7' },
      { action: 'pause', task: 'report' },
      { action: 'run', task: 'report' },
    ])('%j has a status that says that nothing has changed', async (body) => {
      const { url } = await fixture.ownRedis();
      const redis = newRedis(url);
      fixture.closeLater(() => redis.disconnect());
      const imports = [dashboard({ actions: true, taskActions: true })];
      const server = await fixture.server({ lock: { connection: url }, imports });
      await server.locks.acquire('order:7');
      await server.locks.runTask(dailyTask(fixture, server.locks, 'report').name);
      await redis.config('SET', 'min-replicas-to-write', 1);
      const { status, json } = await server.post('/locks', body, SAME_ORIGIN);
      await redis.config('SET', 'min-replicas-to-write', 0);
      expect([status, json]).toEqual([
        424,
        expect.objectContaining({ message: expect.stringContaining('NOREPLICAS'), reason: 'refusing' }),
      ]);
    });
  });

  describeWithRedisServer('with Redlock', () => {
    test('come from the processes, and cannot be paused', async () => {
      const nodes = await startNodes(3);
      fixture.closeLater(async () => Promise.all(nodes.map(async (each) => each.stop())));
      const lock = { connection: undefined, nodes: nodes.map(({ url }) => url), nodeTimeout: '5s' } as const;
      const start = async () => fixture.server({ lock, imports: [dashboard({ taskActions: true })] });
      const [worker, server] = [await start(), await start()];
      await worker.locks.guard('report', () => undefined, { every: '1m' })();
      const page = await openStream(server);
      expect((await untilTask(page, ({ runs }) => runs[0]?.ms !== undefined)).runs).toMatchObject([HERE]);
      expect(page.frames[0]?.setup?.keepsTaskRecords).toBe(false);
      expect(page.frames.flatMap(({ problems = [] }) => problems).filter(({ unread }) => unread === 'tasks')).toEqual(
        [],
      );
      expect((await worker.post('/locks', { action: 'pause', task: 'report' }, SAME_ORIGIN)).status).toBe(400);
      const standby = server.locks.guard('export', () => undefined, { every: '1m', when: () => false });
      fixture.closeLater(() => void standby);
      const { json } = await server.post('/locks', { action: 'run', task: 'export' }, SAME_ORIGIN);
      expect(json).toMatchObject({ reason: 'standby' });
    });
  });
});

describeWithRedisServer('A task that has run in an app with the dashboard', () => {
  const fixture = NestFixture.use();

  test('has its runs only in its record, and is listed with two reads', async () => {
    const { url } = await fixture.ownRedis();
    const redis = newRedis(url);
    fixture.closeLater(() => redis.disconnect());
    const { locks } = await fixture.server({ lock: { connection: url }, imports: [dashboard()] });
    await locks.guard('report', () => 'ran', { every: '1m' })();
    await locks.close();
    const record = `${fixture.redisKey('scheduler:report')}:answer`;
    const settings = `${fixture.redisKey('scheduler-settings:report')}:answer`;
    expect(await redis.keys('*:trace')).toEqual([]);

    const log = await CommandLog.start(redis);
    fixture.closeLater(() => log.stop());
    const operator = fixture.client({ connection: url });
    expect(await operator.listTasks()).toMatchObject([{ name: 'report', runs: [{ failed: false }] }]);
    expect((await log.ofKey(`${fixture.redisKey('scheduler:report:runs')}:trace`)).length).toBe(0);
    expect((await log.calls()).map(({ command }) => command[3])).toEqual([record, settings]);
  });
});
