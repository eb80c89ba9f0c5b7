import { expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { Cron, Interval, Timeout } from '@nestjs/schedule';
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
}

describeWithRedis('@CronLocked', () => {
  const fixture = NestFixture.use();

  test('warns at startup about a method with neither a schedule nor minHold', async () => {
    await fixture.module({ providers: [Jobs] });
    expect(fixture.logs.of('warn')).toEqual([
      expect.stringMatching(
        /^\[TASK_NOT_SCHEDULED\] @CronLocked on Jobs\.helper: .* Move @CronLocked to the scheduled method/,
      ),
    ]);
  });
});
