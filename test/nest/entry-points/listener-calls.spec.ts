import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { CqrsModule, EventBus, EventsHandler } from '@nestjs/cqrs';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { holdLocks, Locked, type LockClient, type LockClientOptions } from 'nestjs-redis-lock';
import { attachLocks } from 'nestjs-redis-lock/testing';
import { currentEvent, runAsEvent } from '../../../libs/redis-lock/src/engine/holding/scope-context.js';
import { BacklogLimit } from '../../../libs/redis-lock/src/engine/nesting/backlog-limit.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { NestFixture } from '../support/nest-fixture.js';

describe('A locked call in the work of an event', () => {
  const fixture = VirtualFixture.use();
  const client = (options?: Partial<LockClientOptions>): LockClient =>
    fixture.client({ slowWait: Infinity, shutdown: { drain: 0 }, ...options });
  const work = () => 'ran';

  async function endOf(call: Promise<unknown>): Promise<string> {
    const end = await call.catch((error: { code: string }) => error.code);
    return `${String(end)} at ${Math.round(fixture.now / 1_000)} s`;
  }

  async function busyFor(ms: number): Promise<void> {
    const lock = await client().acquire('account');
    void fixture.sleep(ms).then(async () => lock.release());
  }

  test.each<[string, (locks: LockClient) => Promise<unknown>]>([
    ['run', async (locks) => locks.run('account', work)],
    ['an array', async (locks) => locks.run(['account', 'statement'], work)],
    ['an idempotent call', async (locks) => locks.idempotent('account', work)],
    ['a call inside a lock', async (locks) => locks.run('order', async () => locks.run('account', work))],
    ['a call inside a transaction', async (locks) => holdLocks(async () => locks.run('account', work))],
    ['a detached call', async (locks) => locks.detached(async () => locks.run('account', work))],
  ])('outlasts the default wait: %s', async (_, call) => {
    await busyFor(50_000);
    expect(await endOf(runAsEvent(async () => call(client())))).toBe('ran at 50 s');
  });

  test.each([
    [0, 60],
    [20, 60],
    [58, 63],
    [100, 105],
  ])('that begins after %i s waits until %i s', async (after, until) => {
    await busyFor(110_000);
    const call = runAsEvent(async () => fixture.sleep(after * 1_000).then(async () => client().run('account', work)));
    expect(await endOf(call)).toBe(`LOCK_TIMEOUT at ${until} s`);
    await fixture.sleep(110_000);
  });

  test('keeps its own wait, a wait of 0, and the wait of a caller that skips', async () => {
    class Digest {
      @Locked('account', { onBusy: 'skip' })
      async send(): Promise<void> {}
    }
    await busyFor(10_000);
    const calls = runAsEvent(() => [
      client().run('account', work, { wait: '2s' }),
      client({ wait: 0 }).run('account', work),
      attachLocks(new Digest(), client()).send(),
    ]);
    expect(await Promise.all(calls.map(endOf))).toEqual([
      'LOCK_TIMEOUT at 2 s',
      'LOCK_BUSY at 0 s',
      'undefined at 5 s',
    ]);
    await fixture.sleep(10_000);
  });

  test('in a transaction of its own waits longer only while half of the pool is left', async () => {
    const locks = client();
    await busyFor(50_000);
    const calls = Array.from({ length: 7 }, async () =>
      endOf(runAsEvent(async () => holdLocks(async () => locks.run('account', work)))),
    );
    expect(await Promise.all(calls)).toEqual([
      ...Array(5).fill('ran at 50 s'),
      ...Array(2).fill('LOCK_TIMEOUT at 5 s'),
    ]);
  });

  describe('with a heap that has room for three waiting calls', () => {
    class Listener {
      @OnEvent('paid')
      @Locked('account')
      async onPaid(): Promise<string> {
        return 'ran';
      }
    }

    afterEach(() => void jest.restoreAllMocks());

    describe.each<[string, (locks: LockClient) => Promise<unknown>]>([
      ['a handler', async (locks) => attachLocks(new Listener(), locks).onPaid()],
      ["a listener's call", async (locks) => runAsEvent(async () => locks.run('account', work))],
    ])('%s', (_, call) => {
      test('waits only briefly once the backlog of an outage is full, which is logged', async () => {
        const locks = client();
        let [calls, logged] = [0, 0];
        jest.spyOn(BacklogLimit.prototype, 'isReached', 'get').mockImplementation(() => ++calls > 3);
        locks.events.on('warning', ({ code }) => (logged += Number(code === 'EVENT_BACKLOG')));
        await locks.run('connected', work);
        const restart = fixture.stopServers();
        void fixture.sleep(40_000).then(restart);
        await fixture.sleep(10_000);
        const ends = await Promise.all([1, 2, 3, 4, 5].map(async () => endOf(call(locks))));
        const lost = 'LOCK_UNAVAILABLE at 10 s';
        expect(ends.map((end) => end.replace(/^ran.*/, 'ran'))).toEqual(['ran', 'ran', 'ran', lost, lost]);
        expect(logged).toBe(1);
      });
    });
  });
});

test('an endless chain of events keeps only the times and steps of the last few', () => {
  const emit = (left: number): unknown => runAsEvent(() => (left > 0 ? emit(left - 1) : currentEvent()));
  expect(emit(100)).toEqual({ at: expect.anything(), steps: Array(17).fill(expect.any(Number)), hasCallback: false });
});

describeWithRedis("An app's emitters", () => {
  const fixture = NestFixture.use();
  const isEvent = () => currentEvent() !== undefined;

  test('mark the work of emit(), but not that of emitAsync()', async () => {
    const seen: boolean[] = [];
    const events = (await fixture.module({ imports: [EventEmitterModule.forRoot()] })).get(EventEmitter2);
    events.on('paid', () => void seen.push(isEvent()));
    const results = [events.emit('paid'), events.emit('nobody'), isEvent()];
    await events.emitAsync('paid');
    expect({ seen, results }).toEqual({ seen: [true, false], results: [true, false, false] });
  });

  test('mark the work of a CQRS bus, unless its publisher calls the handlers itself', async () => {
    const seen: boolean[] = [];
    class Paid {}
    @EventsHandler(Paid)
    class Handler {
      async handle(): Promise<void> {
        seen.push(isEvent());
      }
    }
    const app = await fixture.module({ imports: [CqrsModule.forRoot()], providers: [Handler] });
    const bus = app.get(EventBus);
    bus.publish(new Paid());
    bus.publishAll([new Paid()]);
    bus.publisher = { publish: async () => app.get(Handler).handle() };
    await bus.publish(new Paid());
    expect(seen).toEqual([true, true, false]);
  });

  test("leave a test's mock in place", async () => {
    const emit = () => false;
    const useValue = Object.assign(new EventEmitter2(), { emit });
    const app = await fixture.module({ providers: [{ provide: EventEmitter2, useValue }] });
    expect(app.get(EventEmitter2)).toHaveProperty('emit', emit);
  });
});
