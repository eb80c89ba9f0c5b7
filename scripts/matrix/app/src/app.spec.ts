import { Test } from '@nestjs/testing';
import { describe, expect, it } from '@jest/globals';
import { LockBusyError, LockService } from 'nestjs-redis-lock';
import { makeBusy } from 'nestjs-redis-lock/testing';
import { AppModule } from './app.module.js';
import { Jobs } from './jobs.js';
import { StockController } from './stock.controller.js';

describe('The app', () => {
  const redis = process.env.REDIS_URL;

  it.each(['memory', 'redis'])('locks, store %s', async (store) => {
    process.env.REDIS_URL = store === 'redis' ? redis : '';
    const module = await Test.createTestingModule({ imports: [AppModule] }).compile();
    try {
      const stock = module.get(StockController);
      const taken = await Promise.all([1, 2, 3].map(() => stock.take('42')));
      expect(taken.map(({ inside }) => inside)).toEqual([1, 1, 1]);
      expect(new Set(taken.map(({ token }) => token)).size).toBe(3);

      const jobs = module.get(Jobs);
      // The row without optional peers has no schedule. There every call is a tick, and a skipped tick doesn't reject.
      const hasSchedule = Reflect.hasMetadata('SCHEDULER_TYPE', Reflect.get(jobs, 'tick'));
      const skipped = hasSchedule ? { reason: { code: 'LOCK_BUSY' } } : { status: 'fulfilled' };
      expect(await Promise.allSettled([jobs.tick(), jobs.tick()])).toMatchObject([{ status: 'fulfilled' }, skipped]);
      expect(jobs.count()).toEqual({ runs: 1 });

      const locks = module.get(LockService);
      const busy = await makeBusy(locks, 'order:7');
      await expect(locks.acquire('order:7', { wait: 0 })).rejects.toBeInstanceOf(LockBusyError);
      await busy.release();
      await locks.run('order:7', () => undefined, { wait: 0 });
    } finally {
      await module.close();
    }
  });
});
