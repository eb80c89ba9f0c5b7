import { describe, expect, test } from '@jest/globals';
import { Body, Controller, Headers, Injectable, Post } from '@nestjs/common';
import { CronLocked, IdempotentHandler, lockKey, LockDefaults, Locked, LockedHandler } from 'nestjs-redis-lock';
import { RecordedTelemetry } from '../../support/doubles/recorded-telemetry.js';
import { NestFixture } from '../support/nest-fixture.js';

@Injectable()
@LockDefaults({ namespace: 'shop' })
class Orders {
  @Locked('order:<id>', { onBusy: 'skip', wait: 0 })
  async pay(id: number): Promise<void> {
    await this.ship(id);
  }

  @Locked(['parcel:<id>', 'van'], { wait: 0 })
  async ship(id: number): Promise<number> {
    return id;
  }

  @Locked((id: number) => lockKey`refund:${id}`)
  async refund(id: number): Promise<number> {
    return id;
  }

  @Locked('uploads', { permits: 2 })
  async upload(): Promise<void> {}

  @CronLocked('report', { minHold: 0 })
  async report(fails = false): Promise<void> {
    if (fails) throw new Error('no paper');
  }
}

@Controller('payments')
class Payments {
  @Post()
  @IdempotentHandler('payments:<headers.user>')
  async pay(@Headers('user') user: string): Promise<string> {
    return user;
  }

  @Post('back')
  @LockedHandler('back:<body.id>', { mode: 'write' })
  async giveBack(@Body('id') id: string): Promise<string> {
    return id;
  }
}

describe('The telemetry of an application', () => {
  const fixture = NestFixture.use();

  test('learns the templates of the locked methods at startup', async () => {
    const telemetry = new RecordedTelemetry();
    const app = await fixture.module({ providers: [Orders], controllers: [Payments], lock: { telemetry } });
    expect(telemetry.heard.toSorted()).toEqual([
      'expects back:<> (write)',
      'expects payments:<>:<> (lock)',
      'expects scheduler:report (lock, a task)',
      'expects shop:order:<> (lock)',
      'expects shop:parcel:<> (lock)',
      'expects shop:uploads (semaphore)',
      'expects shop:van (lock)',
    ]);
    telemetry.heard.length = 0;
    await app.get(Orders).pay(7);
    expect(telemetry.heard).toContain('shop:order:7 acquired immediate, as shop:order:<> (lock)');
    expect(telemetry.client.name).toBe('default');
  });

  test('records a skipped call as expected, and the outcomes of scheduled tasks', async () => {
    const telemetry = new RecordedTelemetry();
    const orders = (await fixture.module({ providers: [Orders], lock: { telemetry } })).get(Orders);
    telemetry.heard.length = 0;
    const elsewhere = [await fixture.lockElsewhere('shop:order:7'), await fixture.lockElsewhere('scheduler:report')];
    await orders.pay(7);
    await orders.report();
    for (const lock of elsewhere) await lock.release();
    await orders.report();
    await expect(orders.report(true)).rejects.toThrow('no paper');
    const heard = telemetry.heard.filter((text) => /refused|^scheduler:report (run|skipped|failed)\b/.test(text));
    expect(heard).toEqual([
      'shop:order:7 refused LOCK_BUSY, as expected',
      'scheduler:report refused LOCK_BUSY, as expected',
      'scheduler:report skipped LOCK_BUSY',
      'scheduler:report run',
      'scheduler:report failed',
    ]);
  });

  test('writes to the application\'s logger with "debug"', async () => {
    const app = await fixture.module({ providers: [Orders], lock: { debug: true } });
    await app.get(Orders).refund(7);
    expect(fixture.logs.of('debug')).toContainEqual(expect.stringMatching(/^Lock "shop:refund:7" was released after/));
  });
});
