import { once } from 'node:events';
import { expect, jest, test } from '@jest/globals';
import { Inject, Injectable, Scope, type Provider, type OnApplicationBootstrap } from '@nestjs/common';
import { REQUEST } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import {
  currentLock,
  getLockServiceToken,
  Leader,
  LockService,
  RedisLockModule,
  type ElectionCallbacks,
  type Leadership,
  type RevocationReason,
  type Election,
} from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { locksOf, NestFixture } from '../support/nest-fixture.js';
import { coreOf } from '../../../libs/redis-lock/src/client/core-of.js';

@Injectable()
@Leader('feed', { ttl: '10s' })
class Feed implements ElectionCallbacks {
  readonly calls: string[] = [];
  leadership: Leadership | undefined;

  onElected(leadership: Leadership): void {
    this.leadership = leadership;
    this.calls.push(`elected inside ${currentLock()?.key}`);
  }

  onRevoked(reason: RevocationReason): void {
    this.calls.push(reason);
  }
}

async function elected(feed: Feed): Promise<Leadership> {
  await waitFor(() => feed.leadership !== undefined);
  return feed.leadership as Leadership;
}

describeWithRedis('@Leader', () => {
  const fixture = NestFixture.use();

  test('elects one node, and the next one when that shuts down', async () => {
    const app = await fixture.module({ providers: [Feed] });
    const first = app.get(Feed);
    const term = await elected(first);
    expect(term.remaining).toBeLessThanOrEqual(10_000);
    const { requested } = await fixture.watchRequests('feed');
    const second = (await fixture.module({ providers: [Feed] })).get(Feed);
    await requested();
    expect(second.calls).toEqual([]);

    await app.close();
    expect(first.calls).toEqual(['elected inside feed', 'shutdown']);
    expect((await elected(second)).fencingToken).toBeGreaterThan(term.fencingToken);
  });

  test.each(['while it starts', 'once it has started'])('stops the work if the term ends %s', async (when) => {
    @Injectable()
    @Leader('mail')
    class Poller implements ElectionCallbacks {
      readonly connected = deferred<void>();
      state: 'idle' | 'starting' | 'polling' | 'stopped' = 'idle';
      isRevoked = false;

      async onElected({ signal }: Leadership): Promise<void> {
        try {
          this.state = 'starting';
          await this.connected.promise;
          this.state = 'polling';
          if (!signal.aborted) await once(signal, 'abort');
        } finally {
          this.state = 'stopped';
        }
      }

      onRevoked(): void {
        this.isRevoked = true;
      }
    }
    const app = await fixture.module({ providers: [Poller] });
    const first = app.get(Poller);
    if (when === 'once it has started') first.connected.resolve();
    await waitFor(() => first.state === (when === 'while it starts' ? 'starting' : 'polling'));
    const second = (await fixture.module({ providers: [Poller] })).get(Poller);
    second.connected.resolve();
    await waitFor(async () => (await locksOf(app).inspect('mail')).waiters.some(({ listening }) => listening));

    await locksOf(app).forceRelease('mail');
    await waitFor(() => first.isRevoked && second.state === 'polling');
    first.connected.resolve();
    await waitFor(() => first.state === 'stopped');
    expect(second.state).toBe('polling');
  });

  test.each<[string, Provider[]]>([
    ['a subclass', [{ provide: Feed, useClass: class extends Feed {} }]],
    ['the result of a factory', [{ provide: Feed, useFactory: () => new Feed() }]],
    ['a provider with an alias', [Feed, { provide: 'alias', useExisting: Feed }]],
  ])('registers %s as a single candidate', async (_, providers) => {
    const app = await Test.createTestingModule({ imports: [fixture.lockModule()], providers }).compile();
    fixture.closeLater(() => app.close());
    const elect = jest.spyOn(coreOf(locksOf(app)), 'elect');
    await app.init();
    await elected(app.get(Feed));
    expect(elect).toHaveBeenCalledTimes(1);
  });

  test('uses the named instance', async () => {
    @Leader('other', { instance: 'local' })
    class Local extends Feed {}
    const imports = [RedisLockModule.forRoot({ name: 'local', store: 'memory' })];
    const app = await fixture.module({ imports, providers: [Local] });
    await elected(app.get(Local));
    expect(await app.get<LockService>(getLockServiceToken('local')).isLocked('other')).toBe(true);
    expect(await locksOf(app).isLocked('other')).toBe(false);
  });

  test('fails to start without its module', async () => {
    await expect(fixture.compile({ providers: [Feed] })).rejects.toThrow('import RedisLockModule.forRoot');
  });

  @Injectable()
  class PerRequest extends Feed {
    constructor(@Inject(REQUEST) readonly request: unknown) {
      super();
    }
  }
  const inMemory = (provider: Provider): ReturnType<typeof Test.createTestingModule> =>
    Test.createTestingModule({ imports: [RedisLockModule.forRoot({ store: 'memory' })], providers: [provider] });

  test.each<[string, Provider, string]>([
    ['a request-scoped dependency', PerRequest, '@Leader on PerRequest: the provider must be a singleton'],
    ['a transient provider', { provide: Feed, useClass: Feed, scope: Scope.TRANSIENT }, 'must be a singleton'],
    ['no hook', { provide: Feed, useValue: Object.assign(new Feed(), { onElected: null }) }, 'needs an onElected'],
  ])('fails to start with %s', async (_, provider, message) => {
    const app = await inMemory(provider).compile();
    await expect(app.init()).rejects.toThrow(message);
  });

  test('fails to start with an empty mock of the service', async () => {
    const app = await inMemory(Feed).overrideProvider(LockService).useValue({ elect: jest.fn() }).compile();
    await expect(app.init()).rejects.toThrow(/Feed\.onElected .* mock/);
  });

  test.each<[string, unknown, RegExp]>([
    ['', {}, /key/],
    ['feed', null, /@Leader on Bad/],
    ['feed', { ttl: 'soon' }, /@Leader on Bad.*"ttl"/],
    ['feed', { wait: 0 }, /"wait"/],
    ['feed', { instance: '' }, /instance/],
  ])('rejects %j with %j when the class is defined', (key, options, message) => {
    expect(() => Leader(key, options as never)(class Bad extends Feed {})).toThrow(message);
  });

  test('rejects a method, and a second election on one class', () => {
    expect(() => Reflect.apply(Leader('feed'), undefined, [Feed.prototype, 'onElected'])).toThrow('class decorator');
    expect(() => Leader('second')(Feed)).toThrow('only one');
  });
});

@Injectable()
class Scheduler implements OnApplicationBootstrap {
  election!: Election;
  readonly history: string[] = [];

  constructor(private readonly locks: LockService) {}

  onApplicationBootstrap(): void {
    this.election = this.locks.elect('scheduler', {
      onElected: () => this.history.push('elected'),
      onRevoked: async (reason) => {
        await this.locks.run('last words', () => this.history.push(reason));
      },
    });
  }
}

describeWithRedis('Leader election in an application', () => {
  const fixture = NestFixture.use();

  test('ends the term when the application closes, and elects the next leader at once', async () => {
    const start = async () => {
      const app = await fixture.module({ providers: [Scheduler], lock: { shutdown: { drain: '30s' } } });
      return { app, scheduler: app.get(Scheduler) };
    };
    const one = await start();
    await waitFor(() => one.scheduler.election.isLeader);
    const other = await start();
    expect(other.scheduler.election.isLeader).toBe(false);
    await one.app.close();
    await waitFor(() => other.scheduler.election.isLeader);
    expect(one.scheduler.history).toEqual(['elected', 'shutdown']);
    await other.app.close();
    expect(other.scheduler.history).toEqual(['elected', 'shutdown']);
    expect(other.scheduler.election.isLeader).toBe(false);
    await fixture.expectNothingLocked();
  });
});
