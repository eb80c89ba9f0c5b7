import { AsyncLocalStorage, createHook, executionAsyncId } from 'node:async_hooks';
import type { IncomingMessage } from 'node:http';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import {
  GoneException,
  UseInterceptors,
  type CallHandler,
  type ExecutionContext,
  type INestApplication,
} from '@nestjs/common';
import { createContextKey, ROOT_CONTEXT } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { currentLock, LockedHandler, LockService } from 'nestjs-redis-lock';
import { ChildProcess } from '../../support/processes/child-process.js';
import { connected } from '../../support/time/connected.js';
import { describeWithRedis, sharedRedisUrl } from '../../support/servers/redis.js';
import { deferred } from '../../support/time/wait-for.js';
import { ClsModule } from '../../transactions/support/cls.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';
import type { TestServer } from '../support/test-server.js';
import { oneRoute } from './one-route.js';
import { postInOneTurn } from './one-turn.js';
import { coreOf } from '../../../libs/redis-lock/src/client/core-of.js';

/** A library that keeps a value for each request. */
interface Context {
  run(user: string, next: () => void): void;
  get(): unknown;
  stop(): void;
}

/** The third request enters no context, so any that it sees is another's. */
const USERS = ['A', 'B', 'nobody', 'D', 'E'];

const userOf = (request: unknown): string => String((request as IncomingMessage).headers['x-user']);

const CONTEXTS: Record<string, () => Context> = {
  'AsyncLocalStorage.run': () => {
    const storage = new AsyncLocalStorage<string>();
    return {
      run: (user, next) => storage.run(user, next),
      get: () => storage.getStore(),
      stop: () => storage.disable(),
    };
  },
  'a hook that follows triggerAsyncId': () => {
    const users = new Map<number, string | undefined>();
    const hook = createHook({ init: (id, _type, trigger) => void users.set(id, users.get(trigger)) }).enable();
    return {
      run: (user, next) => (users.set(executionAsyncId(), user), next()),
      get: () => users.get(executionAsyncId()),
      stop: () => void hook.disable(),
    };
  },
  OpenTelemetry: () => {
    const key = createContextKey('user');
    const manager = new AsyncLocalStorageContextManager().enable();
    return {
      run: (user, next) => manager.with(ROOT_CONTEXT.setValue(key, user), next),
      get: () => manager.active().getValue(key),
      stop: () => void manager.disable(),
    };
  },
};

/** An outer interceptor that calls back just before a request reaches `@IdempotentHandler`. */
function onArrival(callback: (request: IncomingMessage) => unknown): MethodDecorator {
  const intercept = (context: ExecutionContext, next: CallHandler): ReturnType<CallHandler['handle']> => {
    callback(context.switchToHttp().getRequest());
    return next.handle();
  };
  return UseInterceptors({ intercept });
}

async function bodiesOf(server: TestServer, users = USERS): Promise<string[]> {
  return (await postInOneTurn(users.map((user) => ({ server, user })))).map(({ body }) => body);
}

describeWithRedis('Idempotent requests of one turn of the event loop', () => {
  const fixture = NestFixture.use();
  afterEach(() => void jest.useRealTimers());

  describe.each(PLATFORMS)('on %s', (platform) => {
    test('all arrive before the first goes on, and go on in order, in every turn', async () => {
      const steps: string[] = [];
      const Route = oneRoute(() => 'paid', [onArrival((request) => steps.push(`${userOf(request)} arrives`))]);
      const server = await fixture.server({ platform, controllers: [Route] });
      const idempotent = coreOf(server.locks).idempotent.bind(coreOf(server.locks));
      jest.spyOn(coreOf(server.locks), 'idempotent').mockImplementation(async (key, work, options) => {
        steps.push(`${String(key).at(-1)} goes on`);
        return idempotent(key, work, options);
      });
      for (const users of [['A', 'B', 'C'], ['D'], ['E', 'F']]) {
        expect(await bodiesOf(server, users)).toEqual(users.map(() => 'paid'));
        const arrivals = steps.splice(0, users.length);
        expect(arrivals.toSorted()).toEqual(users.map((user) => `${user} arrives`));
        expect(steps.splice(0)).toEqual(arrivals.map((step) => step.replace('arrives', 'goes on')));
      }
    });

    test.each(Object.keys(CONTEXTS))('each keep their own context in %s', async (name) => {
      const context = CONTEXTS[name]!();
      fixture.closeLater(() => context.stop());
      const configure = (app: INestApplication): unknown =>
        app.use((request: IncomingMessage, _: unknown, next: () => void) =>
          userOf(request) === 'nobody' ? next() : context.run(userOf(request), next),
        );
      const server = await fixture.server({
        platform,
        configure,
        controllers: [oneRoute(() => context.get() ?? 'nobody')],
      });
      expect(await bodiesOf(server)).toEqual(USERS);
    });

    test.each(['middleware', 'guard', 'interceptor'])('each keep the context from the %s of nestjs-cls', async (by) => {
      const cls = (await import('nestjs-cls')).ClsServiceManager.getClsService();
      const idGenerator = (given: Partial<ExecutionContext>): string =>
        userOf(given.switchToHttp?.().getRequest() ?? given);
      const imports = [ClsModule.forRoot({ [by]: { mount: true, generateId: true, idGenerator } })];
      const server = await fixture.server({ platform, imports, controllers: [oneRoute(() => cls.getId())] });
      expect(await bodiesOf(server)).toEqual(USERS);
    });

    test("each re-enter the lock of their own outer interceptor, and not another's", async () => {
      const allInside = deferred();
      const allTried = deferred();
      let tried = 0;
      const Route = oneRoute(async () => {
        if (Route.runs === USERS.length) allInside.resolve();
        await allInside.promise;
        const enter = async (user: string): Promise<string> =>
          server.locks.run(`user:${user}`, () => currentLock().key, { wait: 0 }).catch(() => '');
        const entered = await Promise.all(USERS.map(enter));
        if (++tried === USERS.length) allTried.resolve();
        await allTried.promise;
        return entered.join('');
      }, [LockedHandler('user:<headers.x-user>')]);
      const server: TestServer = await fixture.server({ platform, controllers: [Route] });
      expect(await bodiesOf(server)).toEqual(USERS.map((user) => `user:${user}`));
    });
  });

  test('each go on in their own application', async () => {
    const start = async (name: string): Promise<TestServer> =>
      fixture.server({ lock: { prefix: `${fixture.prefix}-${name}` }, controllers: [oneRoute(() => name)] });
    const servers = [await start('one'), await start('other')];
    const responses = await postInOneTurn(servers.map((server) => ({ server, user: 'A' })));
    expect(responses.map(({ body }) => body)).toEqual(['one', 'other']);
  });

  test("go on without one whose connection closes meanwhile, and its handler doesn't run", async () => {
    const cut = onArrival((request) => userOf(request) === 'A' && request.socket.destroy());
    const ran: string[] = [];
    const Route = oneRoute((_, request) => ran.push(userOf(request)) && 'paid', [cut]);
    const server = await fixture.server({ controllers: [Route] });
    expect(await bodiesOf(server, ['A', 'B'])).toEqual(['', 'paid']);
    await server.locks.drain();
    expect([ran, await fixture.isLocked('route:A')]).toEqual([['B'], false]);
  });

  test('finish and are stored if the application begins to shut down meanwhile', async () => {
    let closing: Promise<void> | undefined;
    const close = onArrival((request) => userOf(request) === 'B' && (closing = server.app.close()));
    const server: TestServer = await fixture.server({ controllers: [oneRoute(() => 'paid', [close])] });
    expect(await bodiesOf(server, ['A', 'B'])).toEqual(['paid', 'paid']);
    await closing;
    const next = await fixture.server({ controllers: [oneRoute(() => 'paid twice')] });
    expect(await bodiesOf(next, ['A', 'B'])).toEqual(['paid', 'paid']);
  });

  test("go on under Jest's fake timers, which nobody advances", async () => {
    const server = await fixture.server({ controllers: [oneRoute(() => 'paid')] });
    await connected(server.locks);
    jest.useFakeTimers({ doNotFake: ['nextTick'] });
    expect(await bodiesOf(server, ['A'])).toEqual(['paid']);
  });

  test('go on if a mock makes the wait fail', async () => {
    const server = await fixture.server({ controllers: [oneRoute(() => 'paid')] });
    const mock = jest.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined);
    fixture.closeLater(() => mock.mockRestore());
    expect(await bodiesOf(server, ['A', 'B'])).toEqual(['paid', 'paid']);
  });

  test.each([
    'timers are mocked before the import',
    'timers are mocked after the import',
    'Node has no scheduler',
    'Node has no scheduler.yield',
  ])('go on if %s', async (setup) => {
    const config = { setup, connection: sharedRedisUrl(), prefix: fixture.prefix };
    const child = ChildProcess.start(new URL('mocked-timers.mjs', import.meta.url), config);
    fixture.closeLater(() => child.kill('SIGKILL'));
    expect(await child.waitForEvent('responded')).toMatchObject({ bodies: ['paid', 'paid'] });
  });

  test("don't wait for each other in memory, where a repeat finds the first one's response", async () => {
    const Route = oneRoute(() => 'paid');
    const server = await fixture.server({ lock: { connection: undefined, store: 'memory' }, controllers: [Route] });
    const responses = await postInOneTurn(['A', 'B'].map((user) => ({ server, user, key: 'same' })));
    expect([responses.map(({ status }) => status), Route.runs]).toEqual([[201, 201], 1]);
  });

  test('are refused with a mocked LockService, even if its method is stubbed', async () => {
    const providers = [
      { provide: LockService, useValue: { idempotent: async () => Promise.reject(new GoneException()) } },
    ];
    const server = await fixture.server({ providers, controllers: [oneRoute(() => 'paid')] });
    expect(await postInOneTurn([{ server, user: 'A' }])).toMatchObject([{ status: 500 }]);
  });
});
