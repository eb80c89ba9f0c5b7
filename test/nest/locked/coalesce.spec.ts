import { expect, test } from '@jest/globals';
import { Controller, Get, Inject, Injectable, Scope } from '@nestjs/common';
import {
  createLockClient,
  CronLocked,
  Idempotent,
  LockDefaults,
  Locked,
  LockedHandler,
  type LockService,
} from 'nestjs-redis-lock';
import { attachLocks, makeBusy, makeLost, RecordingLockService } from 'nestjs-redis-lock/testing';
import { Observable } from 'rxjs';
import { OtelSdk } from '../../monitoring/otel-sdk.js';
import { rejection, thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { locksOf, NestFixture, shuttingDown } from '../support/nest-fixture.js';

/** The state that all nodes share: a database with the token, and the provider that renews it. */
class Backend {
  token: object | undefined;
  failure: Error | undefined;
  providerCalls = 0;
  readonly entered: unknown[] = [];
  /** All work waits until this is resolved. */
  readonly gate = deferred();

  async work<T>(value: T): Promise<T> {
    this.entered.push(value);
    await this.gate.promise;
    return value;
  }

  async renew(): Promise<object> {
    this.providerCalls++;
    if (this.failure) throw this.failure;
    return (this.token = { secret: 'fresh' });
  }
}

@Injectable()
class Accounts {
  constructor(@Inject(Backend) protected readonly backend: Backend) {}

  @Locked('account:<id>', { coalesce: 'running', wait: '1m' })
  async refresh(id: number): Promise<object> {
    await this.backend.work(id);
    return this.backend.token ?? this.backend.renew();
  }

  @Locked('account:<id>', { coalesce: 'running', wait: '1m', when: (id: number) => id > 0 })
  async load(id: number, label: string): Promise<string> {
    return this.backend.work(label);
  }

  @Locked('account:<id>', { coalesce: 'next', wait: Infinity })
  async sync(id: number, version: number): Promise<number> {
    return this.backend.work(version);
  }

  @Locked('account:<id>', { coalesce: 'running', wait: 0, onBusy: ({ args }) => `busy for ${String(args[1])}` })
  async peek(id: number, label: string): Promise<string> {
    return label === 'nested' ? this.other() : label;
  }

  @Locked('other', { wait: 0 })
  async other(): Promise<string> {
    return 'other';
  }
}

@Injectable()
class Overriding extends Accounts {
  override async load(id: number, label: string): Promise<string> {
    return `${await super.load(id, label)}!`;
  }

  async loadPlainly(id: number, label: string): Promise<string> {
    return super.load(id, label);
  }
}

@Injectable()
@LockDefaults({ namespace: 'shop', ttl: '1m' })
class Namespaced extends Accounts {}

@Controller({ path: 'account', scope: Scope.REQUEST })
class PerRequest {
  static calls = 0;

  constructor(@Inject(Backend) private readonly backend: Backend) {}

  @Get()
  async get(): Promise<string> {
    return this.load(`request ${++PerRequest.calls}`);
  }

  @Locked('account', { coalesce: 'running' })
  async load(label: string): Promise<string> {
    return this.backend.work(label);
  }
}

describeWithRedis('@Locked with coalesce', () => {
  const fixture = NestFixture.use();
  const sdk = OtelSdk.use();
  const providersOf = (backend: Backend) => [Accounts, Overriding, Namespaced, { provide: Backend, useValue: backend }];
  const start = async (backend: Backend, lock = {}) => fixture.module({ providers: providersOf(backend), lock });

  /** Starts 20 callers on each of three nodes. Half of them arrive during the first run. */
  async function sixtyCallers(backend: Backend): Promise<PromiseSettledResult<object>[]> {
    const nodes = await Promise.all([1, 2, 3].map(async () => (await start(backend)).get(Accounts)));
    const thirty = (): Promise<object>[] =>
      nodes.flatMap((accounts) => Array.from({ length: 10 }, async () => accounts.refresh(7)));
    const early = thirty();
    await waitFor(() => backend.entered.length);
    const outcomes = Promise.allSettled([...early, ...thirty()]);
    backend.gate.resolve();
    return outcomes;
  }

  test('rejects the callers that only joined a run when it loses its lock, without calling onBusy', async () => {
    const backend = new Backend();
    @Injectable()
    class Tokens {
      @Locked('token', { coalesce: 'running', wait: '1m', onBusy: () => 'busy' })
      async refresh(): Promise<string> {
        return backend.work('fresh');
      }
    }
    const app = await fixture.module({ providers: [Tokens] });
    const [working, joined] = [rejection(app.get(Tokens).refresh()), rejection(app.get(Tokens).refresh())];
    await waitFor(() => backend.entered.length);
    await makeLost(locksOf(app), 'token');
    expect(await joined).toMatchObject({ code: 'LOCK_LOST', reason: 'taken', result: undefined });
    backend.gate.resolve();
    expect(await working).toMatchObject({ code: 'LOCK_LOST', result: 'fresh' });
  });

  test('enters the method once per node for 60 callers on three nodes, and calls the provider once', async () => {
    const backend = new Backend();
    const outcomes = await sixtyCallers(backend);
    expect(outcomes).toEqual(Array.from({ length: 60 }, () => ({ status: 'fulfilled', value: { secret: 'fresh' } })));
    expect([backend.providerCalls, backend.entered.length]).toEqual([1, 3]);
    await fixture.expectNothingLocked();
    expect(fixture.logs.of('warn')).toEqual([]);
  });

  test('passes a failure to all 60 callers after one call per node', async () => {
    const backend = Object.assign(new Backend(), { failure: new Error('The provider is down') });
    const outcomes = await sixtyCallers(backend);
    expect(outcomes).toEqual(Array.from({ length: 60 }, () => ({ status: 'rejected', reason: backend.failure })));
    expect(backend.providerCalls).toBe(3);
    await fixture.expectNothingLocked();
  });

  test("runs once more with the newest arguments for 'next', even while the application is closing", async () => {
    const backend = new Backend();
    const app = await start(backend, { shutdown: { drain: '1m' } });
    const calls = [app.get(Accounts).sync(7, 1)];
    await waitFor(() => backend.entered.length);
    calls.push(...[2, 3, 4].map(async (version) => app.get(Accounts).sync(7, version)));
    const closed = app.close();
    await shuttingDown(locksOf(app));
    backend.gate.resolve();
    expect(await Promise.all(calls)).toEqual([1, 4, 4, 4]);
    expect(backend.entered).toEqual([1, 4]);
    await closed;
  });

  test('shares no run with other methods, subclasses, overridden methods or locks.run', async () => {
    const backend = new Backend();
    backend.gate.resolve();
    const app = await start(backend);
    const results = await Promise.all([
      app.get(Accounts).load(7, 'a'),
      app.get(Accounts).sync(7, 1),
      app.get(Overriding).load(7, 'b'),
      app.get(Overriding).load(7, 'c'),
      app.get(Overriding).loadPlainly(7, 'd'),
      locksOf(app).run('account:7', () => 'e', { coalesce: 'running' }),
    ]);
    expect(results).toEqual(['a', 1, 'b!', 'b!', 'd', 'e']);
  });

  test('shares a run among the instances of a request-scoped class', async () => {
    const backend = new Backend();
    const { url } = await fixture.server({ controllers: [PerRequest], providers: providersOf(backend) });
    const responses = [1, 2, 3].map(async () => (await fetch(`${url}/account`)).text());
    await waitFor(() => PerRequest.calls === 3);
    backend.gate.resolve();
    expect(await Promise.all(responses)).toEqual(['request 1', 'request 1', 'request 1']);
  });

  test('applies class defaults, and shares nothing among calls that "when" excludes', async () => {
    const backend = new Backend();
    const accounts = (await start(backend)).get(Namespaced);
    const calls = [accounts.load(7, 'a'), accounts.load(7, 'b'), accounts.load(0, 'c'), accounts.load(0, 'd')];
    await waitFor(() => backend.entered.length === 3);
    expect(await fixture.redis.pttl(fixture.redisKey('shop:account:7'))).toBeGreaterThan(30_000);
    backend.gate.resolve();
    expect(await Promise.all(calls)).toEqual(['a', 'a', 'c', 'd']);
  });

  test('calls onBusy for each caller, but not for errors of the work', async () => {
    const accounts = (await start(new Backend())).get(Accounts);
    await fixture.lockElsewhere('account:7');
    expect(await Promise.all([accounts.peek(7, 'a'), accounts.peek(7, 'b')])).toEqual(['busy for a', 'busy for b']);
    await fixture.lockElsewhere('other');
    const errors = await Promise.all([accounts.peek(8, 'nested'), accounts.peek(8, 'b')].map(rejection));
    for (const error of errors) expect(error).toMatchObject({ code: 'LOCK_BUSY', key: 'other' });
  });

  test('counts joined calls in the metrics, and leaves no waiter behind', async () => {
    const backend = new Backend();
    const accounts = (await start(backend, { telemetry: sdk.telemetry() })).get(Accounts);
    const calls = ['a', 'b', 'c'].map(async (label) => accounts.load(7, label));
    await waitFor(() => backend.entered.length);
    calls.push(accounts.load(7, 'd'));
    backend.gate.resolve();
    await Promise.all(calls);
    const metrics = ['coalesced', 'acquire.duration', 'waiter.count', 'hold.count'];
    const values = await Promise.all(metrics.map(async (name) => sdk.value(name, { template: 'account:<>' })));
    expect(values).toEqual([3, 1, 0, 0]);
  });

  test('works with RecordingLockService and makeBusy', async () => {
    await using locks = new RecordingLockService();
    const accounts = attachLocks(new Accounts(new Backend()), locks);
    expect(await Promise.all([accounts.peek(7, 'a'), accounts.peek(7, 'b')])).toEqual(['a', 'a']);
    const call = { method: 'acquire', key: 'account:7', options: { coalesce: 'running' } };
    expect(locks.calls).toMatchObject([call, call]);
    const busy = await makeBusy(locks, 'account:7');
    expect(await accounts.peek(7, 'c')).toBe('busy for c');
    await busy.release();
  });

  test('reports a mocked service', () => {
    const accounts = attachLocks(new Accounts(new Backend()), {} as LockService);
    expect(() => accounts.peek(7, 'a')).toThrow('is a mock');
  });

  test('rejects a call whose key function returns several keys', async () => {
    class Transfers {
      @Locked(() => ['a', 'b'], { coalesce: 'next' })
      async transfer(): Promise<void> {}
    }
    await using locks = createLockClient({ store: 'memory' });
    const error = await rejection(attachLocks(new Transfers(), locks).transfer());
    expect(error).toMatchObject({ message: expect.stringContaining('needs a single key') });
  });

  const next = { coalesce: 'next' } as const;
  const ELSEWHERE = 'option "coalesce" can only be set on @Locked, run and tryRun';

  test.each<[string, () => unknown, string, (() => unknown)?]>([
    ['another value', () => Locked('a', { coalesce: 'last' as never }), "must be 'running' or 'next'"],
    ['several keys', () => Locked(['a', 'b'], next), 'needs a single key'],
    ['permits', () => Locked('a', { ...next, permits: () => 3 }), 'an exclusive lock'],
    ['a reader', () => Locked('a', { ...next, mode: 'read' }), 'an exclusive lock'],
    ['an Observable', () => Locked('a', { ...next, returns: 'observable' }), 'a promise', () => new Observable()],
    ['an async generator', () => Locked('a', next), 'a promise', async function* () {}],
    ['@LockedHandler', () => LockedHandler('a', next as never), ELSEWHERE],
    ['@Idempotent', () => Idempotent('a', next as never), ELSEWHERE],
    ['@CronLocked', () => CronLocked('a', next as never), ELSEWHERE],
  ])('rejects %s when the class is defined', (...[, decorator, message, value = async () => {}]) => {
    class Service {
      async work(): Promise<void> {}
    }
    const error = thrownBy(() => (decorator() as MethodDecorator)(Service.prototype, 'work', { value }));
    expect(error).toMatchObject({ code: 'LOCK_ARGUMENT', message: expect.stringContaining(message) });
    expect(error).toMatchObject({ message: expect.stringContaining('on Service.work') });
  });

  test('cannot be set in @LockDefaults', () => {
    const error = thrownBy(() => LockDefaults(next as never)(Backend));
    expect(error).toMatchObject({ message: `@LockDefaults on Backend: ${ELSEWHERE}.` });
  });
});
