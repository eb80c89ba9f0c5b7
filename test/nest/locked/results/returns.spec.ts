import { expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { Locked, LockArgumentError, LockBusyError, LockLostError } from 'nestjs-redis-lock';
import { firstValueFrom, of, type Observable } from 'rxjs';
import { rejection, thrownBy } from '../../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../../support/servers/redis.js';
import { deferred } from '../../../support/time/wait-for.js';
import { locksOf, NestFixture } from '../../support/nest-fixture.js';

/** Creates a thenable that isn't a Promise, like a query builder. */
function thenable(value: string): PromiseLike<string> {
  const promise = Promise.resolve(value);
  return Object.fromEntries(new Map([['then', promise.then.bind(promise)]])) as unknown as PromiseLike<string>;
}

async function* rows(): AsyncGenerator<number> {
  yield 1;
}

@Injectable()
class Service {
  leave = deferred();
  entered = deferred();
  /** What the untyped method returns. */
  result: unknown;

  @Locked('skip', { wait: 0, onBusy: 'skip' })
  async skips(): Promise<string | undefined> {
    return 'ran';
  }

  @Locked('skip', { wait: 50, onBusy: 'skip' })
  async skipsAfterWaiting(): Promise<string | undefined> {
    return 'ran';
  }

  @Locked('thenable')
  thenable(): PromiseLike<string> {
    return thenable('value');
  }

  /** Its declared type doesn't reveal what it returns, as in JavaScript or with a generic. */
  @Locked('untyped')
  untyped(): Promise<unknown> {
    return this.result as Promise<unknown>;
  }

  @Locked('untyped', { returns: 'observable' })
  saidToBeObservable(): Observable<unknown> {
    return this.result as Observable<unknown>;
  }

  @Locked('untyped', { returns: 'iterable' })
  saidToBeIterable(): AsyncIterable<unknown> {
    return this.result as AsyncIterable<unknown>;
  }

  @Locked('untyped')
  throwsAtOnce(): Promise<never> {
    throw new TypeError('at once');
  }

  @Locked('lost', { onLost: 'warn' })
  async warns(): Promise<string> {
    this.entered.resolve();
    await this.leave.promise;
    return 'result';
  }

  @Locked('lost')
  async loses(): Promise<string> {
    this.entered.resolve();
    await this.leave.promise;
    return 'result';
  }
}

describeWithRedis('A locked method', () => {
  const fixture = NestFixture.use();
  const start = async (): Promise<Service> => (await fixture.module({ providers: [Service] })).get(Service);

  test("returns undefined without running if the lock is busy, with onBusy: 'skip'", async () => {
    const app = await fixture.module({ providers: [Service] });
    const service = app.get(Service);
    expect(await service.skips()).toBe('ran');
    const elsewhere = await fixture.lockElsewhere('skip');
    expect(await service.skips()).toBeUndefined();
    await elsewhere.release();
    // Behind a holder in its own process, a short wait times out however late Redis replies.
    await locksOf(app).acquire('skip');
    expect(await service.skipsAfterWaiting()).toBeUndefined();
  });

  test("still throws errors other than a busy lock, with onBusy: 'skip'", async () => {
    const app = await fixture.module({
      providers: [Service],
      lock: { connection: 'redis://127.0.0.1:1', commandTimeout: 50 },
    });
    expect(await rejection(app.get(Service).skips())).toMatchObject({ code: 'LOCK_UNAVAILABLE' });
    await app.close();
    expect(await rejection(app.get(Service).skips())).toMatchObject({ code: 'LOCK_SHUTDOWN' });
  });

  test('resolves a thenable that is not a Promise', async () => {
    expect(await (await start()).thenable()).toBe('value');
    await fixture.expectNothingLocked();
  });

  test('rejects and releases the lock if it throws synchronously', async () => {
    const service = await start();
    const calling = service.throwsAtOnce();
    expect(await rejection(calling)).toEqual(new TypeError('at once'));
    await fixture.expectNothingLocked();
  });

  test.each<[string, unknown, RegExp]>([
    ['an Observable', of(1), /an Observable; set the option returns: 'observable'/],
    ['an async iterable', rows(), /an async iterable; set the option returns: 'iterable'/],
    ['a plain value', 7, /a plain value.*make the method async/],
    ['a lazy task', async () => 7, /a function; .*lock an async method that runs it/],
    ['nothing', undefined, /a plain value.*make the method async/],
  ])('throws an error with a remedy if it returns %s instead of a promise', async (_what, result, message) => {
    const service = await start();
    service.result = result;
    const error = await rejection(service.untyped());
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(/^Service\.untyped is locked as a method that returns a promise/);
    expect((error as Error).message).toMatch(message);
    await fixture.expectNothingLocked();
  });

  test.each<[string, unknown]>([
    ['a promise', Promise.resolve(1)],
    ['a plain value', 7],
  ])('throws if it returns %s instead of the declared stream', async (what, result) => {
    const service = await start();
    service.result = result;
    const errors = [
      await rejection(firstValueFrom(service.saidToBeObservable())),
      await rejection(service.saidToBeIterable()[Symbol.asyncIterator]().next()),
    ];
    for (const error of errors) {
      expect(error).toBeInstanceOf(LockArgumentError);
      expect((error as Error).message).toMatch(new RegExp(`returns an .*but it returned ${what}`));
    }
    await fixture.expectNothingLocked();
  });

  test.each<['loses' | 'warns', (outcome: Promise<string>) => Promise<unknown>, unknown]>([
    ['loses', rejection, expect.any(LockLostError)],
    ['warns', async (outcome) => ({ result: await outcome }), expect.any(Object)],
  ])(
    "delivers its result after a lost lock, in the error or with onLost: 'warn': %s",
    async (method, settled, kind) => {
      const service = await start();
      const outcome = settled(service[method]());
      await service.entered.promise;
      await fixture.redis.del(fixture.redisKey('lost'));
      service.leave.resolve();
      expect(await outcome).toEqual(kind);
      expect(await outcome).toMatchObject({ result: 'result' });
      expect(fixture.logs.of('warn').join()).toContain('Lock "lost"');
    },
  );

  test.each<[string, object, RegExp]>([
    ['a duration', { ttl: '5 parsecs' }, /"ttl"/],
    ['an unknown option', { tll: '5s' }, /unknown option "tll"/],
    ['onBusy', { onBusy: 'wait' }, /"onBusy" must be .*\(got 'wait'\)/],
    ['returns', { returns: 'stream' }, /"returns" must be .*\(got 'stream'\)/],
    ['a signal', { signal: AbortSignal.abort() }, /"signal".*use LockService/],
    ['a non-object', 5 as never, /must be an object/],
  ])('rejects an invalid option by name when the class is defined: %s', (_what, options, message) => {
    const error = thrownBy(() => Locked('x', options)({}, 'x', { value: async () => undefined }));
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(message);
    expect((error as Error).message).toMatch(/@Locked on Object\.x/);
  });

  test('cannot be a class', () => {
    const error = thrownBy(() => Reflect.decorate([Locked('x') as ClassDecorator], Service));
    expect(error).toBeInstanceOf(LockArgumentError);
    expect(error).toMatchObject({ message: '@Locked on Service: it cannot decorate a class; put it on each method.' });
  });

  test('cannot be a static method, the constructor, a getter or a property', () => {
    const decorate = Locked('x') as (target: object, name: string, descriptor?: PropertyDescriptor) => void;
    for (const wrong of [
      () => decorate(Service, 'build', { value: () => undefined }),
      () => decorate(Service.prototype, 'build', { get: () => 1 }),
      () => decorate(Service.prototype, 'build'),
    ]) {
      const error = thrownBy(wrong);
      expect(error).toBeInstanceOf(LockArgumentError);
      expect(error).not.toBeInstanceOf(LockBusyError);
      expect((error as Error).message).toMatch(/@Locked on Service\.build/);
    }
    const overConstructor = thrownBy(() => decorate(Service.prototype, 'constructor', { value: Service }));
    expect(overConstructor).toMatchObject({ message: expect.stringContaining('can only decorate a method') });
  });
});
