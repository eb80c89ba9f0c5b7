import { once } from 'node:events';
import { expect, jest, test } from '@jest/globals';
import { applyDecorators, Controller, Post } from '@nestjs/common';
import { Idempotent, Locked, LockedHandler, type LockService } from 'nestjs-redis-lock';
import { defer, lastValueFrom, type Observable } from 'rxjs';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { locksOf, NestFixture } from '../support/nest-fixture.js';

describeWithRedis('A method whose first lock is lost during the wait for its second', () => {
  const fixture = NestFixture.use();
  const short = { ttl: '2s', renew: '100ms' } as const;
  const long = { wait: '1m' } as const;

  /** Makes a call that has the lock `user`, waits for `shop`, and loses `user` meanwhile. */
  async function loseDuring<T>(locks: LockService, call: () => Promise<T>): Promise<T> {
    const shop = await fixture.lockElsewhere('shop');
    const { requested } = await fixture.watchRequests('shop');
    const result = call();
    await requested();
    await Promise.all([once(locks.events as never, 'lost'), fixture.redis.del(fixture.redisKey('user'))]);
    await shop.release();
    return result;
  }

  test.each([
    ['two @Locked', [Locked('user', short), Locked('shop', long)]],
    ['coalesce', [Locked('user', short), Locked('shop', { ...long, coalesce: 'next' })]],
    ['@Locked and @Idempotent', [Locked('user', short), Idempotent('shop', long)]],
    ['@Idempotent and @Locked', [Idempotent('user', short), Locked('shop', long)]],
    ['@LockedHandler and @Locked', [LockedHandler('user', short), Locked('shop', long)]],
    ['two @LockedHandler', [LockedHandler('shop', long), LockedHandler('user', short)]],
  ])("doesn't start with %s", async (_, decorators) => {
    const work = jest.fn();
    class Base {
      @Post()
      @applyDecorators(...(decorators.toReversed() as MethodDecorator[]))
      async pay(): Promise<void> {
        work();
      }
    }
    @Controller()
    class Payments extends Base {}
    const server = await fixture.server({ controllers: [Payments] });
    const { status } = await loseDuring(server.locks, async () => server.post('/'));
    expect([status, work.mock.calls]).toEqual([500, []]);
    expect(fixture.logs.of('error')).toEqual([expect.stringMatching(/"user".* lost/)]);
    await fixture.expectNothingLocked();
  });

  test("doesn't start if it returns an Observable", async () => {
    const work = jest.fn(async () => 'paid');
    class Payments {
      @Locked('user', { ...short, returns: 'observable' })
      @Locked('shop', { ...long, returns: 'observable' })
      pay(): Observable<string> {
        return defer(work);
      }
    }
    const app = await fixture.module({ providers: [Payments] });
    const error = await loseDuring(locksOf(app), async () => rejection(lastValueFrom(app.get(Payments).pay())));
    expect([error, work.mock.calls]).toMatchObject([{ code: 'LOCK_LOST', key: 'user' }, []]);
  });

  const warn = { ...short, onLost: 'warn' } as const;
  test.each([
    ['two @Locked', [Locked('user', warn), Locked('shop', long)]],
    ['several keys', [Locked(['cart', 'user'], warn), Locked('shop', long)]],
    ['@LockedHandler and @Locked', [LockedHandler('user', warn), Locked('shop', long)]],
    ['two @LockedHandler', [LockedHandler('shop', long), LockedHandler('user', warn)]],
  ])("starts with %s if that lock has onLost: 'warn'", async (_, decorators) => {
    @Controller()
    class Payments {
      @Post()
      @applyDecorators(...(decorators.toReversed() as MethodDecorator[]))
      async pay(): Promise<string> {
        return 'paid';
      }
    }
    const server = await fixture.server({ controllers: [Payments] });
    expect((await loseDuring(server.locks, async () => server.post('/'))).text).toBe('paid');
  });

  test.each([
    ['one lock', [Locked('<0>', { ...short, ...long })]],
    ['a lock below', [Locked('<0>', { ...short, ...long }), Locked('other:<0>')]],
    ['a lock above', [Locked('other:<0>'), Locked('<0>', { ...short, ...long })]],
  ])('starts if the lost lock belongs to another call of the method, with %s', async (_, decorators) => {
    class Payments {
      @applyDecorators(...(decorators.toReversed() as MethodDecorator[]))
      async pay(key: string): Promise<string> {
        return key === 'user' ? this.pay('shop') : 'paid';
      }
    }
    const app = await fixture.module({ providers: [Payments] });
    const error = await loseDuring(locksOf(app), async () => rejection(app.get(Payments).pay('user')));
    expect(error).toMatchObject({ code: 'LOCK_LOST', result: 'paid' });
  });

  test('starts if the lost lock belongs to another method, which may be undoing its work', async () => {
    class Payments {
      @Locked('user', short)
      async pay(): Promise<string> {
        return this.refund();
      }

      @Locked('shop', long)
      async refund(): Promise<string> {
        return 'refunded';
      }
    }
    const app = await fixture.module({ providers: [Payments] });
    const error = await loseDuring(locksOf(app), async () => rejection(app.get(Payments).pay()));
    expect(error).toMatchObject({ code: 'LOCK_LOST', result: 'refunded' });
  });
});
