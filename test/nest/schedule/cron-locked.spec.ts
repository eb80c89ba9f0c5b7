import { expect, test } from '@jest/globals';
import { Injectable, Module, type INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import {
  CronLocked,
  currentLock,
  currentTask,
  LockArgumentError,
  LockService,
  type LockEvents,
} from 'nestjs-redis-lock';
import { freePort } from '../../../testkit/servers/index.ts';
import { recordEvents, thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { NestFixture } from '../support/nest-fixture.js';

/** Notes the ticks that ran on this node, that it found taken, and that it reported as missed. */
@Injectable()
class EverySecond {
  readonly ran: number[] = [];
  readonly taken: number[] = [];
  readonly missed: LockEvents['missed'][0][];

  constructor(locks: LockService) {
    locks.events.on('skipped', ({ key, code, tick }) => {
      if (key === 'scheduler:every-second' && code === 'LOCK_BUSY' && tick !== undefined) this.taken.push(tick);
    });
    this.missed = recordEvents(locks, 'missed');
  }

  @Cron('* * * * * *')
  @CronLocked('every-second', { minHold: 500 })
  async run(): Promise<void> {
    this.ran.push(Number(currentTask().tick));
  }
}

@Injectable()
class ByHand {
  runs = 0;
  entered = deferred();
  leave = deferred();

  @Cron('0 0 29 2 1', { name: 'report' })
  @CronLocked('report', { minHold: '1m', maxHold: '30m' })
  async report(): Promise<string | undefined> {
    this.runs++;
    this.entered.resolve();
    await this.leave.promise;
    return currentLock().key;
  }

  @CronLocked('failing', { minHold: 0 })
  async failing(): Promise<void> {
    throw new Error('the report broke');
  }
}

describeWithRedis('@CronLocked', () => {
  const fixture = NestFixture.use();

  /** Starts a separate node: an application context with its own client, like a replica. */
  async function node(lock: Parameters<typeof fixture.lockModule>[0] = {}): Promise<INestApplicationContext> {
    @Module({ imports: [ScheduleModule.forRoot(), fixture.lockModule(lock)], providers: [EverySecond, ByHand] })
    class NodeModule {}
    const context = await NestFactory.createApplicationContext(NodeModule, { logger: fixture.logs });
    fixture.closeLater(() => context.close());
    return context;
  }

  test('runs each tick on one of three nodes, and the others emit "skipped" without logging an error', async () => {
    const tasks = [await node(), await node(), await node()].map((each) => each.get(EverySecond));
    const ran = (): number[] => tasks.flatMap((task) => task.ran);
    const outcome = (tick: number): { ran: number; taken: number } => ({
      ran: ran().filter((each) => each === tick).length,
      taken: tasks.filter((task) => task.taken.includes(tick)).length,
    });
    const isComplete = (tick: number): boolean => outcome(tick).ran > 0 && outcome(tick).ran + outcome(tick).taken >= 3;
    const threeFrom = (tick: number): number[] => [tick, tick + 1_000, tick + 2_000];
    const first = await waitFor(() => ran().find((tick) => threeFrom(tick).every(isComplete)), {
      timeoutMs: 50_000,
      what: 'three ticks in a row at which each of the three nodes ran or skipped',
    });

    expect(threeFrom(first).map(outcome)).toEqual(Array(3).fill({ ran: 1, taken: 2 }));
    expect(ran()).toEqual([...new Set(ran())]);
    // A process that stalls for a period does miss a tick, so only a report of a tick that ran is wrong.
    const missed = tasks.flatMap((task) => task.missed);
    expect(ran().filter((each) => missed.some(({ firstTick, tick }) => firstTick <= each && each <= tick))).toEqual([]);
    expect(fixture.logs.of('error')).toEqual([]);
    expect(fixture.logs.of('warn')).toEqual(missed.map(() => expect.stringContaining('[TASK_MISSED] EverySecond.run')));
  });

  test('skips at once while another node runs the task, and keeps the lock for minHold', async () => {
    const [first, second] = [await node(), await node()];
    const skipped = recordEvents(second.get(LockService), 'skipped');
    const job = first.get(ByHand);
    const reporting = job.report();
    await job.entered.promise;
    await expect(second.get(ByHand).report()).rejects.toMatchObject({ code: 'LOCK_BUSY' });
    expect(skipped.filter(isReport)).toMatchObject([
      { key: 'scheduler:report', template: 'scheduler:report', code: 'LOCK_BUSY' },
    ]);

    job.leave.resolve();
    expect(await reporting).toBe('scheduler:report');
    // The work has finished, and a node with a slow clock still skips.
    await expect(second.get(ByHand).report()).rejects.toMatchObject({ code: 'LOCK_BUSY' });
    expect(second.get(ByHand).runs).toBe(0);
    expect(await fixture.redis.pttl(fixture.redisKey('scheduler:report'))).toBeGreaterThan(30_000);
    expect(fixture.logs.of('error')).toEqual([]);
  });

  test('skips the tick and logs a warning that names the method if Redis is unreachable', async () => {
    const app = await node({ connection: `redis://127.0.0.1:${await freePort()}`, commandTimeout: 100 });
    const skipped = recordEvents(app.get(LockService), 'skipped');
    await expect(app.get(ByHand).report()).rejects.toMatchObject({ code: 'LOCK_UNAVAILABLE' });
    expect(skipped.find(isReport)).toMatchObject({ key: 'scheduler:report', code: 'LOCK_UNAVAILABLE' });
    // A job that the scheduler fires is skipped too.
    await waitFor(() => skipped.some(({ key }) => key === 'scheduler:every-second'));

    expect([app.get(ByHand).runs, app.get(EverySecond).ran.length]).toEqual([0, 0]);
    expect(fixture.logs.of('warn').join()).toMatch(/ByHand\.report was skipped, because Redis is unavailable/);
    expect(fixture.logs.of('error')).toEqual([]);
  });

  test('skips a direct call after the shutdown', async () => {
    const app = await node();
    const skipped = recordEvents(app.get(LockService), 'skipped');
    await app.close();
    await expect(app.get(ByHand).report()).resolves.toBeUndefined();
    expect(skipped.filter(isReport)).toMatchObject([{ code: 'LOCK_SHUTDOWN' }]);
    expect(fixture.logs.of('error')).toEqual([]);
  });

  test("rethrows the job's error for the scheduler to log, and releases the lock", async () => {
    const app = await node();
    await expect(app.get(ByHand).failing()).rejects.toThrow('the report broke');
    expect(await fixture.isLocked('scheduler:failing')).toBe(false);
  });

  test.each<[string, string, object, RegExp]>([
    ['an empty name', '', {}, /must not be empty/],
    ['a bad duration', 'x', { minHold: '5 parsecs' }, /"minHold"/],
    ['minHold above maxHold', 'x', { minHold: '2m', maxHold: '1m' }, /"minHold".*"maxHold"/],
    ['an unknown option', 'x', { lockAtMostFor: '1m' }, /"lockAtMostFor"/],
  ])('throws when the class is defined, for %s', (_what, name, options, message) => {
    const error = thrownBy(() => CronLocked(name, options)({}, 'x', { value: async () => undefined }));
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(message);
  });
});

function isReport({ key }: LockEvents['skipped'][0]): boolean {
  return key === 'scheduler:report';
}
