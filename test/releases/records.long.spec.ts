import { expect, test } from '@jest/globals';
import { CronJob, CronTime } from 'cron';
import type { AcquireTelemetry, LockClient } from 'nestjs-redis-lock';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { describeBothWays, type Version } from './support/versions.js';

describeWithRedisServer('Features built on locks:', () => {
  describeBothWays('one Redis', ({ first, second, servers, queued }) => {
    test('templates give the same keys', () => {
      const values = [7, -1.5, 2n ** 70n, true, 'a:b', '{a}', '100%', 'a\\b', 'A b', '订单', '<id>'];
      const keysOf = ({ library }: Version): string[] =>
        values.map((value) => library.lockKey`order:${value}-${value}`.text);
      expect(keysOf(second)).toEqual(keysOf(first));
    });

    test('a tick runs once, even if the first run has finished', async () => {
      const job = { cronTime: new CronTime(new Date()) };
      expect(await first.locks.guard('report', () => 'ran').call(job)).toBe('ran');
      expect(await second.locks.guard('report', () => 'ran').call(job)).toBeUndefined();
    });

    test.each([
      ['first', first],
      ['second', second],
    ])('a tick runs once if only the %s node catches up', async (_, catching) => {
      const job = { cronTime: new CronTime(new Date()) };
      let runs = 0;
      const guarded = [first, second].map((version) =>
        version.locks.guard('report', () => ++runs, version === catching ? { catchUp: '1h', attempts: 3 } : {}),
      );
      for (const task of [...guarded, ...guarded]) await task.call(job);
      const record = await waitFor(async () => servers[0]?.get('lock:{scheduler:report}:answer'));
      expect([runs, JSON.parse(record).tick]).toEqual([1, Number(job.cronTime.source)]);
    });

    test('nodes of both versions run each tick of a real job once, and the list shows the task', async () => {
      const seconds: number[] = [];
      const jobs = [first, second].map(({ locks }) => {
        const onTick = locks.guard('often', () => void seconds.push(Math.floor(Date.now() / 2_000)));
        return CronJob.from({ cronTime: '*/2 * * * * *', onTick, start: true });
      });
      // A stopped job has no next tick, so the list is read first.
      const tasks = await waitFor(async () => seconds.length >= 3 && second.locks.listTasks()).finally(() =>
        jobs.forEach((job) => void job.stop()),
      );
      expect(seconds).toEqual([...new Set(seconds)]);
      expect(tasks).toMatchObject([{ name: 'often', nextTick: expect.any(Number) }]);
    });

    test('an interval runs once per period', async () => {
      expect(await first.locks.guard('report', () => 'ran', { every: '1m' })()).toBe('ran');
      expect(await second.locks.guard('report', () => 'ran', { every: '1m' })()).toBeUndefined();
    });

    test('a node shortens a cooldown that the other version set for a longer interval', async () => {
      expect(await first.locks.guard('report', () => 'ran', { every: '24h' })()).toBe('ran');
      expect(await second.locks.guard('report', () => 'ran', { every: '1m' })()).toBeUndefined();
      expect(await servers[0]?.pttl('lock:{scheduler:report}')).toBeLessThanOrEqual(54_000);
      expect(await first.locks.tryAcquire('scheduler:report')).toBeNull();
    });

    test('an election has one leader, and the other version succeeds it', async () => {
      const leader = first.locks.elect('leader', { onElected: () => {} });
      const { fencingToken } = await waitFor(() => leader.leadership);
      const candidate = second.locks.elect('leader', { onElected: () => {} });
      await queued(leader.key);
      expect(candidate.isLeader).toBe(false);
      await leader.stop();
      expect((await waitFor(() => candidate.leadership)).fencingToken).toBeGreaterThan(fencingToken);
    });

    test('a result with a date is worked out once, and repeated with its date', async () => {
      let runs = 0;
      const pay = async ({ locks }: Version): Promise<unknown> =>
        locks.idempotent('payment', () => ({ run: ++runs, at: new Date(0) }), { wait: 0 });
      await pay(first);
      expect(await pay(second)).toEqual({ at: new Date(0), run: 1 });
      expect(runs).toBe(1);
    });

    test.each([[{ id: 7, items: ['订单'] }], [undefined], [null], ['!tooLarge']])(
      'the result %j is replayed',
      async (result) => {
        await first.locks.idempotent('payment', () => result);
        expect(await second.locks.idempotent('payment', () => 'ran again')).toEqual(result);
      },
    );

    test('a value of Temporal and a BigInt reach the other version as they were', async () => {
      await first.locks.idempotent('payment', () => [Temporal.PlainDate.from('2027-01-31'), 1n]);
      const [date, amount] = await second.locks.idempotent<unknown[]>('payment', () => ['ran again']);
      expect([date instanceof Temporal.PlainDate, String(date), amount]).toEqual([true, '2027-01-31', 1n]);
    });

    test.each([
      ['tooLarge', 'x'.repeat(200)],
      ['notJson', Symbol('result')],
    ])('a call whose result was %s still counts as done', async (reason, result) => {
      await Promise.allSettled([first.locks.idempotent('payment', () => result, { maxBytes: 100 })]);
      await expect(second.locks.idempotent('payment', () => 'ran again')).rejects.toMatchObject({ reason });
    });

    test('a joined lock is held until both have released it', async () => {
      const lock = await first.locks.acquire('{user:7}:cart');
      const joined = await second.locks.join(lock.serialize());
      expect(joined.fencingToken).toBe(lock.fencingToken);
      await lock.extend();
      await lock.release();
      expect(await first.locks.tryAcquire(lock.key)).toBeNull();
      expect(await joined.release()).toBe('released');
      expect(await first.locks.tryAcquire(lock.key)).not.toBeNull();
    });

    test('a lock that was handed off waits to be joined', async () => {
      const text = await first.locks.run('key', (lock) => lock.serialize({ keep: '1m' }));
      expect(await second.locks.tryAcquire('key')).toBeNull();
      await (await second.locks.join(text)).release();
      expect(await first.locks.tryAcquire('key')).not.toBeNull();
    });

    test('a joined lock is renewed, inspected and force-released by the other version', async () => {
      const lock = await first.locks.acquire('key');
      const joined = await second.locks.join(lock.serialize());
      await Promise.all([joined.extend('3m'), lock.extend('3m')]);
      const third = await first.locks.join(joined.serialize());
      expect([await first.locks.isLocked('key'), await first.locks.tryAcquire('key')]).toEqual([true, null]);
      expect(await third.release()).toBe('released');
      expect((await first.locks.inspect('key')).holders).toHaveLength(2);
      expect((await first.locks.forceRelease('key')).released).toHaveLength(2);
      await Promise.all([lock.release(), joined.release()]);
      expect(await servers[0]?.exists('lock:{key}')).toBe(0);
    });

    test.each([
      ['the same', first, second],
      ['the other', second, first],
    ])(
      'a job ends a "keep" reservation of %s version, whether the holder or another job made it',
      async (_, keeper, other) => {
        const request = await keeper.locks.acquire('key');
        await (await first.locks.join(request.serialize({ keep: '1m' }))).release();
        expect(await request.release()).toBe('released');

        const lock = await other.locks.acquire('key', { wait: 0 });
        const job = await keeper.locks.join(lock.serialize());
        const text = job.serialize({ keep: '1m' });
        expect([await job.release(), await lock.release()]).toEqual(['kept', 'released']);
        expect(await other.locks.tryAcquire('key')).toBeNull();
        await (await first.locks.join(text)).release();
        expect(await servers[0]?.exists('lock:{key}')).toBe(0);
      },
    );

    test.each<[string, (version: Version, token: number) => Promise<void>]>([
      ['fence', ({ locks }, token) => locks.fence('key', token)],
      ['fencedSet', ({ library }, token) => library.fencedSet(servers[0]!, 'key', 'value', token)],
      ['fencedDel with a hash tag', ({ library }, token) => library.fencedDel(servers[0]!, '{user:7}:key', token)],
    ])('%s rejects an older token', async (_, write) => {
      await write(first, 20);
      await expect(write(second, 19)).rejects.toMatchObject({ code: 'LOCK_FENCED', newerToken: 20 });
      await write(second, 21);
    });

    test('each version retries a tick that failed on the other version, and the list shows both runs', async () => {
      const job = { cronTime: new CronTime(new Date()) };
      const failing = first.locks.guard('export', async () => Promise.reject(new Error('broke')), { attempts: 2 });
      await expect(failing.call(job)).rejects.toThrow('broke');
      await first.locks.close();
      const guarded = second.locks.guard('export', () => undefined, { attempts: 2, job: () => job });
      const reader = first.client();
      const task = await waitFor(async () => (await reader.listTasks()).find(({ lastSuccess }) => lastSuccess));
      expect(task.runs).toMatchObject([
        { attempt: 2, failed: false },
        { attempt: 1, failed: true },
      ]);
      expect(await guarded.call(job)).toBeUndefined();
    });

    test("a waiter finds the holder's trace", async () => {
      const observed = (version: Version, caller: AcquireTelemetry): LockClient =>
        version.client({ telemetry: { observe: () => ({ acquiring: () => caller }) } });
      let behind: Promise<string | undefined> | undefined;
      await observed(first, { acquired: () => ({ trace: 'the trace' }) }).acquire('key');
      const waiter = observed(second, { refused: (how) => void (behind = how.behind) });
      const trace = await waitFor(() => waiter.acquire('key', { wait: 100 }).catch(() => behind));
      expect(trace).toBe('the trace');
    });
  });
});
