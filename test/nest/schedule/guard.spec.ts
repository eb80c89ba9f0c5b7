import { expect, test } from '@jest/globals';
import { CronJob, CronTime } from 'cron';
import { currentLock, currentTask, type LockClient } from 'nestjs-redis-lock';
import { withFrozenClock } from '../../support/time/frozen-clock.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { aborted, recordEvents, rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';

describeWithRedis('guard', () => {
  const fixture = LockFixture.use();

  /** The `this` that a `cron` job passes to its onTick, for a tick that was due a moment ago. */
  const justNow = (): { cronTime: CronTime } => ({ cronTime: new CronTime(new Date(Date.now() - 1_000)) });

  test('runs each tick once when jobs on two nodes call it from closures', async () => {
    const runs: number[] = [];
    const clients = [fixture.client(), fixture.client()];
    const skipped = clients.map((locks) => recordEvents(locks, 'skipped'));
    const jobs = clients.map((locks) => {
      const guarded = locks.guard('report', async () => void runs.push(Number(currentTask().tick)));
      return CronJob.from({
        cronTime: '* * * * * *',
        onTick(this: CronJob): Promise<void> {
          return guarded.call(this);
        },
        start: true,
      });
    });
    fixture.closeLater(() => jobs.forEach((job) => void job.stop()));
    const isOfBoth = (tick: number): boolean =>
      runs.includes(tick) && skipped.flat().some((event) => event.tick === tick);
    await waitFor(() => runs.some((tick) => [tick, tick + 1_000, tick + 2_000].every(isOfBoth)), {
      timeoutMs: 40_000,
      what: 'three ticks in a row that one node ran and the other skipped',
    });
    expect(runs).toEqual([...new Set(runs)]);
  });

  test('passes on the arguments, `this` and the result, and returns undefined for a skipped call', async () => {
    const [one, other] = [fixture.client(), fixture.client()];
    async function work(this: object, left: number, right: number): Promise<[number, object]> {
      return [left + right, this];
    }
    const job = justNow();
    expect(await one.guard('sum', work).call(job, 1, 2)).toEqual([3, job]);
    const skipped = recordEvents(other, 'skipped');
    expect(await other.guard('sum', work).call(job, 1, 2)).toBeUndefined();
    const tick = (job.cronTime.source as { toMillis(): number }).toMillis();
    expect(skipped).toEqual([{ key: 'scheduler:sum', template: 'scheduler:sum', code: 'LOCK_BUSY', tick }]);
  });

  test("rethrows the work's error, and does not run the tick again", async () => {
    const locks = fixture.client();
    const failing = locks.guard('failing', async () => Promise.reject(new Error('the report broke')));
    const job = justNow();
    expect(await rejection(failing.call(job))).toMatchObject({ message: 'the report broke' });
    expect(await failing.call(job)).toBeUndefined();
    expect(await locks.isLocked('scheduler:failing')).toBe(false);
  });

  test('aborts the signal and emits an event if a job outlives maxHold, so that the next tick runs elsewhere', async () => {
    const [one, other] = [fixture.client(), fixture.client()];
    const lost = recordEvents(one, 'lost');
    const begun = deferred();
    const hangs = async (): Promise<unknown> => {
      begun.resolve();
      return (await aborted(currentLock())).reason;
    };
    // A run that reaches maxHold before its work begins is skipped.
    const { hung } = await withFrozenClock(async () => {
      const run = rejection(one.guard('report', hangs, { maxHold: 300 }).call(justNow()));
      await Promise.race([begun.promise, run]);
      return { hung: run };
    });
    expect(await hung).toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold' });
    expect(lost).toMatchObject([{ key: 'scheduler:report', reason: 'maxHold' }]);
    // A lost lock is released in the background. Its lease would outlast this wait.
    await waitFor(async () => fixture.isFree('scheduler:report'), { timeoutMs: 10_000 });
    expect(await other.guard('report', () => 'ran').call(justNow())).toBe('ran');
  });

  test('skips while an earlier run is active, and leaves the tick to a later caller', async () => {
    const [one, other] = [fixture.client(), fixture.client()];
    const [begun, gate] = [deferred(), deferred()];
    const running = one.guard(
      'slow',
      async () => {
        begun.resolve();
        await gate.promise;
      },
      { minHold: 0 },
    )();
    await begun.promise;
    const skipped = recordEvents(other, 'skipped');
    const acquired = recordEvents(other, 'acquired');
    const next = other.guard('slow', async () => 'ran');
    const job = justNow();
    expect(await next.call(job)).toBeUndefined();
    expect(skipped).toMatchObject([{ key: 'scheduler:slow', code: 'LOCK_BUSY', tick: undefined }]);
    gate.resolve();
    await running;
    expect(await next.call(job)).toBe('ran');
    // The tick's lock is internal, so it emits no events.
    expect(acquired.map(({ key }) => key)).toEqual(['scheduler:slow']);
  });

  test('runs once per period across all nodes with "every", however often their timers fire', async () => {
    const [one, other] = [fixture.client(), fixture.client()];
    const poll = (locks: LockClient): (() => Promise<string | undefined>) =>
      locks.guard('poll', async () => 'ran', { every: '1h' });
    expect(await poll(one)()).toBe('ran');
    expect(await poll(other)()).toBeUndefined();
    const cooldownMs = await fixture.redis.pttl(fixture.redisKey('scheduler:poll'));
    expect(cooldownMs).toBeLessThanOrEqual(54 * 60_000);
    expect(cooldownMs).toBeGreaterThan(50 * 60_000);
  });

  test("takes only the task's lock if the caller has no schedule", async () => {
    const guarded = fixture.client().guard('plain', async () => 'ran', { minHold: 0 });
    expect([await guarded(), await guarded()]).toEqual(['ran', 'ran']);
    await fixture.expectNothingLeft();
  });

  test('runs on every node if locks are disabled', async () => {
    const guarded = fixture.client({ enabled: false }).guard('x', async () => 'ran');
    const job = justNow();
    expect([await guarded.call(job), await guarded.call(job)]).toEqual(['ran', 'ran']);
  });

  test('warns about two active tasks with one name and about a minHold beyond the period, but not about a recreated task', async () => {
    const warnings: string[] = [];
    const locks = fixture.client({ logger: { warn: (message) => warnings.push(message) } });
    const first = locks.guard('a', () => 1, { minHold: 0 });
    locks.guard('b', () => 1, { every: '1m', minHold: '1m' });
    expect(warnings).toEqual([]);
    const recreated = locks.guard('a', () => 2, { minHold: 0 });
    await recreated();
    expect(warnings).toEqual([]);
    for (const task of [first, first, recreated]) await task();
    expect(warnings).toEqual([expect.stringContaining('Two scheduled tasks share the lock "scheduler:a"')]);
    locks.guard('c', () => 1, { every: '1m', minHold: '61s' });
    expect(warnings[1]).toMatch(/guard\("c"\): "minHold" is 61000 ms, and the next tick comes after 60000 ms/);
    const often = locks.guard('d', () => 1, { minHold: '3s' });
    const job = { cronTime: new CronTime('*/2 * * * * *') };
    await often.call(job);
    await often.call(job);
    expect(warnings.slice(2)).toEqual([expect.stringContaining('"minHold" is 3000 ms')]);
  });

  test.each<[string, (locks: LockClient) => unknown, RegExp]>([
    ['a symbol as its name', (locks) => locks.guard(Symbol('x') as never, () => 1), /must be a string/],
    ['an empty name', (locks) => locks.guard('', () => 1), /must not be empty/],
    ['a name too long to append a tick', (locks) => locks.guard('x'.repeat(1_000), () => 1), /is 1035 bytes long/],
    ['no work', (locks) => locks.guard('x', {} as never), /the work must be a function/],
    ['a bad when', (locks) => locks.guard('x', () => 1, { when: true } as object), /"when" must be a function/],
    ['a bad period', (locks) => locks.guard('x', () => 1, { every: 0 }), /"every"/],
    ['a bad option', (locks) => locks.guard('x', () => 1, { minHold: '5 parsecs' } as object), /"minHold"/],
    [
      'permits',
      (locks) => locks.guard('x', () => 1, { permits: 2 } as object),
      /"permits" does not apply to scheduled tasks/,
    ],
    ['a bad reentrant', (locks) => locks.guard('x', () => 1, { reentrant: 'maybe' } as object), /"reentrant" must be/],
  ])('throws before sending any command, for %s', (_what, make, message) => {
    expect(() => make(fixture.client())).toThrow(message);
  });
});
