import { runInNewContext } from 'node:vm';
import { describe, expect, jest, test } from '@jest/globals';
import { fencedSet, LockDefaults, Locked, lockKey, RedisLockModule, type LockClient } from 'nestjs-redis-lock';
import { makeBusy } from 'nestjs-redis-lock/testing';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { rejection } from '../support/outcomes.js';
import { describeWithRedis } from '../support/redis.js';
import { VirtualFixture } from '../support/virtual/virtual-fixture.js';

const work = (): number => 1;
const more = { ttl: '10m', wait: '1m' } as object;

describeWithRedis('An ignored argument', () => {
  const fixture = NestFixture.use();

  test.each<[string, (locks: LockClient) => unknown]>([
    ['semaphore() ignores "ttl", "wait"', (locks) => locks.semaphore('pool', { permits: 2, ...more })],
    ['readWrite() ignores "ttl", "wait"', (locks) => locks.readWrite(...(['doc', more] as unknown as [string]))],
    ['makeBusy() ignores "wait"', async (locks) => (await makeBusy(locks, 'order', more)).release()],
    ['"pay:<event.id>" ignores the placeholder', (locks) => locks.idempotent('pay:<event.id>', work)],
    ['"b:<id:int>" ignores the placeholder', (locks) => locks.run(['a', 'b:<id:int>'], work)],
    ['"row:<id>" ignores the placeholder', (locks) => locks.fence('row:<id>', 1)],
    ['"order:<0>" ignores the placeholder', (locks) => locks.isLocked('order:<0>')],
    ['"<region>" ignores the placeholder', (locks) => locks.elect('<region>', { onElected: () => {} })],
  ])('is logged once, and never throws: %s', async (text, call) => {
    const locks = fixture.client({ warnings: 'throw' });
    await call(locks);
    await call(locks);
    expect(fixture.warnings).toEqual([expect.stringContaining(text)]);
  });

  test("is logged for a task's name", async () => {
    await fixture.client({ warnings: 'throw' }).guard('report:<id>', work)();
    expect(fixture.warnings.filter((line) => line.includes('ARGUMENT_IGNORED'))).toEqual([
      expect.stringContaining('The task "report:<id>" ignores'),
    ]);
  });

  test('is logged for a namespace', async () => {
    @LockDefaults({ namespace: 'shop:<tenant>' })
    class Orders {
      @Locked('order')
      async pay(): Promise<void> {}
    }
    await fixture.module({ providers: [Orders], lock: { warnings: 'throw' } });
    expect(fixture.logs.of('warn')).toEqual([expect.stringContaining('The namespace "shop:<tenant>" ignores')]);
  });

  test('is logged to the console if there is no client', async () => {
    const emitted = jest.spyOn(console, 'warn').mockImplementation(() => {});
    fixture.closeLater(() => emitted.mockRestore());
    RedisLockModule.forRootAsync({ useFactory: () => ({ store: 'memory' }), name: 'other', ...more });
    await fencedSet(fixture.redis, `${fixture.prefix}:value`, 'a', 1, 'EX' as never);
    expect(emitted.mock.calls.map(([text]) => text)).toEqual([
      expect.stringContaining('forRootAsync ignores "ttl", "wait"'),
      expect.stringContaining('fencedSet() ignores a string'),
    ]);
  });

  test('is not logged for data in angle brackets, or for an unset option', async () => {
    const locks = fixture.client();
    await locks.run(['mail:<a1@example.com>', 'type:List<string>', 'title:<b>x</b>', lockKey`tag:${'<id>'}`], work);
    locks.semaphore('pool', { permits: 2, ttl: undefined } as { permits: number });
    expect(fixture.warnings).toEqual([]);
  });
});

describe('An async callback that is not awaited, and rejects', () => {
  const fixture = VirtualFixture.use('memory');
  const fail = runInNewContext('async () => { throw new Error("down"); }') as () => never;

  test.each([
    ['observe', fail],
    ['renewed', () => ({ renewed: fail })],
    ['acquiring', () => ({ acquiring: fail })],
    ['acquired', () => ({ acquiring: () => ({ acquired: fail }) })],
  ])('is logged: telemetry.%s', async (_, observe) => {
    await fixture.client({ telemetry: { observe } }).run('report', async () => fixture.sleep(11_000));
    expect(fixture.warnings).toEqual([expect.stringMatching(/TELEMETRY_FAILED.*down/)]);
  });

  test.each<[string, (callback: () => never) => unknown]>([
    ['a logger', (warn) => fixture.client({ logger: { warn } }).isLocked('<id>')],
    ['permits', (permits) => rejection(fixture.client().acquire('pool', { permits }))],
    ['job', (job) => fixture.client().guard('report', work, { job })()],
  ])('is handled: %s', async (_, use) => {
    const promise = new Promise(() => {});
    const handled = jest.spyOn(promise, 'catch');
    await use(() => promise as never);
    expect(handled).toHaveBeenCalled();
  });
});
