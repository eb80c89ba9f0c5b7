import { expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { Cron, Interval, ScheduleModule, Timeout } from '@nestjs/schedule';
import { CronLocked } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/redis.js';
import { NestFixture } from '../support/nest-fixture.js';

@Injectable()
class Jobs {
  @Cron('0 2 * * *')
  async nightly(): Promise<void> {
    await this.helper();
  }

  @CronLocked('helper')
  async helper(): Promise<void> {}

  @CronLocked('held', { minHold: '1m' })
  async held(): Promise<void> {}

  @Cron('0 2 * * *')
  @CronLocked('cron')
  async cron(): Promise<void> {}

  @CronLocked('interval')
  @Interval(60_000)
  async interval(): Promise<void> {}

  @Timeout(60_000)
  @CronLocked('timeout')
  async timeout(): Promise<void> {}

  @Timeout(60_000)
  @CronLocked('once', { minHold: '5m' })
  async once(): Promise<void> {}

  @Timeout(60_000)
  @CronLocked('in-turn', { wait: '1m' })
  async inTurn(): Promise<void> {}
}

describeWithRedis('@CronLocked', () => {
  const fixture = NestFixture.use();

  test.each([{}, { cronJobs: false, intervals: false, timeouts: false }])(
    'warns at startup about a method without a schedule, and about a @Timeout, unless they have minHold (%j)',
    async (options) => {
      await fixture.module({ imports: [ScheduleModule.forRoot(options)], providers: [Jobs] });
      expect(fixture.logs.of('warn')).toEqual([
        expect.stringMatching(
          /^\[TASK_NOT_SCHEDULED\] @CronLocked on Jobs\.helper: .* Move @CronLocked to the scheduled method/,
        ),
        expect.stringMatching(/^\[TASK_NOT_SCHEDULED\] @CronLocked on Jobs\.timeout: @Timeout .* Set "minHold"/),
      ]);
    },
  );

  test('warns at startup that no task will run without ScheduleModule', async () => {
    await fixture.module({ providers: [Jobs] });
    expect(fixture.logs.of('warn').at(-1)).toMatch(
      /Jobs.cron, Jobs.interval, Jobs.timeout, Jobs.once, Jobs.inTurn will never run here.*ScheduleModule.forRoot/,
    );
  });
});
