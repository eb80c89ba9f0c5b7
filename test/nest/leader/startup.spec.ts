import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { Module } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { Leader, LockService, RedisLockModule } from 'nestjs-redis-lock';
import { sleep } from '../../support/doubles/link.js';
import { advanceUntilSettled } from '../../support/time/no-time.js';
import { coreOf } from '../../../libs/redis-lock/src/client/core-of.js';

beforeEach(() => void jest.useFakeTimers({ now: 0, doNotFake: ['nextTick'] }));
afterEach(() => void jest.useRealTimers());

test.each([
  ['after the bootstrap hooks of other modules', 3_000, 3_000],
  ['after 10 s if a hook takes longer, and only once', 15_000, 10_000],
])('a leader is elected %s', async (_, hookMs, electedAt) => {
  const terms: number[] = [];
  @Leader('mail')
  class Poller {
    onElected(): void {
      terms.push(Date.now());
    }
  }
  @Module({ providers: [{ provide: 'cache', useValue: { onApplicationBootstrap: async () => sleep(hookMs) } }] })
  class SlowModule {}
  const imports = [RedisLockModule.forRoot({ store: 'memory' }), SlowModule];
  const app = await Test.createTestingModule({ imports, providers: [Poller] }).compile();
  const elect = jest.spyOn(coreOf(app.get(LockService)), 'elect');
  await Promise.all([app.init(), jest.advanceTimersByTimeAsync(30_000)]);
  await advanceUntilSettled(app.close());
  expect([terms, elect.mock.calls.length]).toEqual([[electedAt], 1]);
});

test('the wait for the hooks ends with the shutdown that follows a failed one', async () => {
  @Leader('mail')
  class Poller {
    onElected(): void {}

    onApplicationBootstrap(): void {
      throw new Error('The database is down');
    }
  }
  const imports = [RedisLockModule.forRoot({ store: 'memory' })];
  const module = await Test.createTestingModule({ imports, providers: [Poller] }).compile();
  const app = module.createNestApplication({ logger: false });
  const listeners = process.listenerCount('beforeExit');
  await expect(app.init()).rejects.toThrow('The database is down');
  await Promise.all([app.close(), jest.advanceTimersByTimeAsync(1_000)]);
  expect([jest.getTimerCount(), process.listenerCount('beforeExit')]).toEqual([0, listeners]);
});
