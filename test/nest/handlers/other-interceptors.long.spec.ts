import { describe, expect, test } from '@jest/globals';
import { ApolloDriver } from '@nestjs/apollo';
import { applyDecorators, Controller, Injectable, NotFoundException, Post, StreamableFile } from '@nestjs/common';
import { APP_INTERCEPTOR } from '@nestjs/core';
import { GraphQLModule, Query, Resolver } from '@nestjs/graphql';
import { currentLock, IdempotentHandler, LockBusyError, Locked, LockedHandler } from 'nestjs-redis-lock';
import { AsyncResource } from 'node:async_hooks';
import { PassThrough } from 'node:stream';
import { catchError, defer, EMPTY, of, retry, Subject, take, throwError, type Observable } from 'rxjs';
import { recordEvents } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { NestFixture, type ServerSetup } from '../support/nest-fixture.js';
import { failOn, intercepted, inTransaction, nextTurn, PASSING, type Intercept } from './other-interceptors.js';

const KEY = 'secret:k';
const HEADERS = { 'idempotency-key': 'k' };
const PLACES = ['inside', 'outside'] as const;
const CASES = Object.entries(PASSING).flatMap(([name, intercept]) =>
  PLACES.map((place) => [place, name, intercept] as const),
);

/** A handler's work, which ends when the test says so. */
class Work {
  readonly leave = deferred();
  readonly heldAtEnd: boolean[] = [];
  calls = 0;

  readonly run = async (): Promise<string> => {
    this.calls++;
    await this.leave.promise;
    this.heldAtEnd.push(currentLock().held);
    return 'done';
  };
}

/** Nest calls the lower interceptor first. */
function arrange(lock: MethodDecorator, place: (typeof PLACES)[number], intercept: Intercept): MethodDecorator {
  return place === 'inside'
    ? applyDecorators(lock, intercepted(intercept))
    : applyDecorators(intercepted(intercept), lock);
}

describeWithRedis('A lock beside another interceptor', () => {
  const fixture = NestFixture.use();

  const serve = async (decorators: MethodDecorator, handler: () => unknown, setup: ServerSetup = {}) => {
    @Controller()
    class Route {
      @Post()
      @decorators
      handle(): unknown {
        return handler();
      }
    }
    const server = await fixture.server({ controllers: [Route], ...setup });
    return {
      server,
      send: async () => server.post('/', {}, HEADERS),
      released: recordEvents(server.locks, 'released'),
    };
  };

  const serveGraphql = async (decorators: MethodDecorator, handler: () => unknown) => {
    @Injectable()
    @Resolver()
    class Root {
      @Query(() => String)
      @decorators
      handle(): unknown {
        return handler();
      }
    }
    const options = { driver: ApolloDriver, typeDefs: 'type Query { handle: String }' };
    const server = await fixture.server({ imports: [GraphQLModule.forRoot(options)], providers: [Root] });
    return async () => server.post('/graphql', { query: '{ handle }' });
  };

  describe.each([
    ['@LockedHandler', () => LockedHandler(KEY, { wait: 0 }), 429],
    ['@Locked', () => Locked(KEY, { wait: 0 }) as MethodDecorator, 429],
    ['@IdempotentHandler', () => IdempotentHandler('secret'), 409],
  ])('%s', (_, lock, busy) => {
    test.each(CASES)('excludes a second request if an %s interceptor %s', async (place, __, intercept) => {
      const work = new Work();
      const { send } = await serve(arrange(lock(), place, intercept), work.run);
      const first = send();
      await waitFor(() => work.calls === 1);
      expect(await send()).toMatchObject({ status: busy, text: expect.not.stringContaining(KEY) });
      work.leave.resolve();
      expect(await first).toMatchObject({ status: 201, text: 'done' });
      expect([work.calls, work.heldAtEnd]).toEqual([1, [true]]);
    });
  });

  test.each(CASES)('GraphQL gets LOCK_BUSY but no key if an %s interceptor %s', async (place, _, intercept) => {
    const work = new Work();
    const send = await serveGraphql(arrange(LockedHandler(KEY, { wait: 0 }), place, intercept), work.run);
    const first = send();
    await waitFor(() => work.calls === 1);
    expect((await send()).json).toMatchObject({
      errors: [{ message: 'System busy, please try later', extensions: { code: 'LOCK_BUSY' } }],
    });
    work.leave.resolve();
    expect((await first).json).toEqual({ data: { handle: 'done' } });
    await fixture.expectNothingLocked();
  });

  test.each(CASES)('a lost lock fails the request if an %s interceptor %s', async (place, _, intercept) => {
    const { send, server } = await serve(arrange(LockedHandler(KEY, { ttl: '300ms' }), place, intercept), async () => {
      await server.locks.forceRelease(KEY);
      await waitFor(() => currentLock().lost);
    });
    expect((await send()).status).toBe(500);
  });

  test('a lock error of a global interceptor that runs before ours becomes a response', async () => {
    const refuse = { intercept: () => throwError(() => new LockBusyError(KEY, 'it is held', undefined)) };
    const providers = [{ provide: APP_INTERCEPTOR, useValue: refuse }];
    const { send } = await serve(applyDecorators(), () => 'done', { providers });
    expect((await send()).status).toBe(429);
  });

  test('the lock lasts until an emitted promise has settled, also after an outer timeout', async () => {
    const [commit, timeout, work] = [deferred(), new Subject<void>(), new Work()];
    const { send, released } = await serve(
      applyDecorators(
        intercepted((next) => failOn(timeout, next.handle())),
        LockedHandler(KEY),
        intercepted((next) => of(inTransaction(next).then(async () => commit.promise))),
      ),
      work.run,
    );
    const response = send();
    await waitFor(() => work.calls === 1);
    timeout.next();
    expect((await response).status).toBe(408);
    work.leave.resolve();
    await waitFor(() => work.heldAtEnd.length === 1);
    expect([await fixture.lockedKeys(), released]).toEqual([[KEY], []]);
    commit.resolve();
    await fixture.expectNothingLocked();
  });

  test('the lock lasts until a file has been sent, if an outer interceptor takes the first value', async () => {
    const body = new PassThrough();
    const { server } = await serve(
      arrange(LockedHandler(KEY), 'outside', (next) => next.handle().pipe(take(1))),
      () => new StreamableFile(body),
    );
    body.write('begun');
    const response = await server.begin('/', { method: 'POST' }).response;
    expect(await fixture.lockedKeys()).toEqual([KEY]);
    body.end();
    expect(await response.text()).toBe('begun');
    await fixture.expectNothingLocked();
  });

  describe.each(PLACES)('%s the lock', (place) => {
    test.each<[string, number, (source: Observable<unknown>) => Observable<unknown>]>([
      ['a timeout', 408, (source) => source],
      ['a timeout with a fallback', 201, (source) => source.pipe(catchError(() => of('fallback')))],
    ])('%s responds at once, and the handler keeps its lock', async (_, status, recover) => {
      const [timeout, work] = [new Subject<void>(), new Work()];
      const giveUp: Intercept = (next) => recover(failOn(timeout, next.handle()));
      const { send } = await serve(arrange(LockedHandler(KEY, { wait: 0 }), place, giveUp), work.run);
      const response = send();
      await waitFor(() => work.calls === 1);
      timeout.next();
      expect((await response).status).toBe(status);
      expect(await fixture.lockedKeys()).toEqual([KEY]);
      work.leave.resolve();
      await fixture.expectNothingLocked();
      expect(work.heldAtEnd).toEqual([true]);
    });

    test('a retry after a timeout waits for the first attempt', async () => {
      const [timeout, work] = [new Subject<void>(), new Work()];
      const again: Intercept = (next) => failOn(timeout, next.handle()).pipe(retry(1));
      const { send } = await serve(arrange(LockedHandler(KEY), place, again), work.run);
      const response = send();
      await waitFor(() => work.calls === 1);
      timeout.next();
      expect([await fixture.lockedKeys(), work.calls]).toEqual([[KEY], 1]);
      work.leave.resolve();
      expect((await response).text).toBe('done');
      expect(work.heldAtEnd).toEqual([true, true]);
      await fixture.expectNothingLocked();
    });

    test('a retry after a timeout runs although the first attempt then fails', async () => {
      const [timeout, work] = [new Subject<void>(), new Work()];
      const again: Intercept = (next) => failOn(timeout, next.handle()).pipe(retry(1));
      const { send } = await serve(arrange(LockedHandler(KEY), place, again), async () => {
        const result = await work.run();
        if (work.calls === 1) throw new NotFoundException();
        return result;
      });
      const response = send();
      await waitFor(() => work.calls === 1);
      timeout.next();
      expect([await fixture.lockedKeys(), work.calls]).toEqual([[KEY], 1]);
      work.leave.resolve();
      expect(await response).toMatchObject({ status: 201, text: 'done' });
      await fixture.expectNothingLocked();
    });

    test.each<[string, number, Intercept]>([
      ['a cached value', 201, () => of('cached')],
      ['no value', 500, () => EMPTY],
    ])('responding with %s leaves nothing locked', async (_, status, intercept) => {
      const work = new Work();
      const { send } = await serve(arrange(LockedHandler(KEY), place, intercept), work.run);
      expect([(await send()).status, work.calls]).toEqual([status, 0]);
      await fixture.expectNothingLocked();
    });

    test.each<[string, boolean, (work: Work) => unknown]>([
      ['a promise at once', false, async (work) => work.run()],
      ['a promise later', true, async (work) => work.run()],
      ['an Observable at once', false, (work) => defer(work.run)],
      ['an Observable later', true, (work) => defer(work.run)],
    ])('a cached value is refreshed in the background under the lock: %s', async (_, isLater, handler) => {
      const work = new Work();
      const refresh: Intercept = (next) => {
        if (isLater) void nextTurn().then(() => next.handle().subscribe());
        else next.handle().subscribe();
        return of('cached');
      };
      const { send } = await serve(arrange(LockedHandler(KEY, { wait: 0 }), place, refresh), () => handler(work));
      expect((await send()).text).toBe('cached');
      await waitFor(() => work.calls === 1);
      expect(await fixture.lockedKeys()).toEqual([KEY]);
      work.leave.resolve();
      await fixture.expectNothingLocked();
      expect(work.heldAtEnd).toEqual([true]);
    });
  });

  test("an outer interceptor's retry doesn't re-enter the handler's lock after an inner timeout", async () => {
    const [timeout, work] = [new Subject<void>(), new Work()];
    const { send } = await serve(
      applyDecorators(
        intercepted((next) => next.handle().pipe(catchError(() => next.handle()))),
        LockedHandler(KEY, { wait: 0 }),
        intercepted((next) => failOn(timeout, next.handle())),
      ),
      work.run,
    );
    const response = send();
    await waitFor(() => work.calls === 1);
    timeout.next();
    expect([(await response).status, work.calls]).toEqual([429, 1]);
    work.leave.resolve();
  });

  test('an idempotent handler stays in flight after an inner timeout, and the log names the remedy', async () => {
    const [timeout, work] = [new Subject<void>(), new Work()];
    const giveUp: Intercept = (next) => failOn(timeout, next.handle());
    const { send } = await serve(arrange(IdempotentHandler('secret'), 'inside', giveUp), work.run);
    const response = send();
    await waitFor(() => work.calls === 1);
    timeout.next();
    expect([(await response).status, (await send()).status, work.calls]).toEqual([408, 409, 1]);
    work.leave.resolve();
    await waitFor(async () => (await fixture.redis.keys(`${fixture.prefix}:{*}`)).length === 0);
    expect(fixture.logs.of('warn')).toContainEqual(expect.stringMatching(/RESPONSE_INCOMPLETE.*below @IdempotentH/));
    expect(work.heldAtEnd).toEqual([true]);
  });

  test.each<[string, number, MethodDecorator]>([
    ['@LockedHandler', 201, LockedHandler(KEY, { wait: 0 })],
    ['@LockedHandler', 404, LockedHandler(KEY, { wait: 0 })],
    ['@IdempotentHandler', 404, IdempotentHandler('secret')],
  ])('%s can be called in the async context of an earlier request that got a %i', async (_, status, lock) => {
    // As the callbacks of a pooled connection run in the context of the request that opened it.
    let connection: AsyncResource | undefined;
    const pooled: Intercept = (next) => (connection ??= new AsyncResource('pool')).runInAsyncScope(() => next.handle());
    let calls = 0;
    const { send } = await serve(arrange(lock, 'inside', pooled), () => {
      if (++calls === 1 && status === 404) throw new NotFoundException();
      return 'done';
    });
    expect((await send()).status).toBe(status);
    expect(await send()).toMatchObject({ status: 201, text: 'done' });
  });

  test('a handler can call itself', async () => {
    @Controller()
    class Tree {
      @Post()
      @LockedHandler(KEY)
      async depth(level = 0): Promise<number> {
        await nextTurn();
        return level === 2 ? level : this.depth(level + 1);
      }
    }
    expect((await (await fixture.server({ controllers: [Tree] })).post('/')).json).toBe(2);
  });
});
