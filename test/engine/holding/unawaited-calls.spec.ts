import { AsyncResource } from 'node:async_hooks';
import { EventEmitter, getEventListeners } from 'node:events';
import { describe, expect, test } from '@jest/globals';
import { LockLostError, type LockClient, type LockHandle, type LockOptions } from 'nestjs-redis-lock/core';
import { rejection } from '../../support/assertions/outcomes.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { deferred } from '../../support/time/wait-for.js';

type Call = () => Promise<unknown>;

const fixture = VirtualFixture.use();

const HINT =
  /can't see that the lock's holder awaits the call\. .*If you do await the call, .*"reentrant: true"\. Otherwise .*"reentrant: false"/u;
const LOGGED_HINT = expect.stringMatching(new RegExp(`^(?=.*NESTED_CALL_REFUSED).*${HINT.source}`, 'su'));

/** Holds a lock for `ms`, and starts calls inside it. Resolves with how and when each ended. */
async function beside(client: LockClient, ms: number, calls: (lock: LockHandle) => Promise<unknown>[], key = 'order') {
  let endings: Promise<{ outcome: unknown; ms: number }>[] = [];
  const holder = client.run(key, async (lock) => {
    const started = fixture.now;
    const ended = (outcome: unknown) => ({ outcome, ms: fixture.now - started });
    endings = calls(lock).map(async (call) => call.then(ended, ended));
    await fixture.sleep(ms);
  });
  // A test may take the lock away.
  await holder.catch((error: unknown) => {
    if (!(error instanceof LockLostError)) throw error;
  });
  return Promise.all(endings);
}

/** A real timer passes on the async context, and a virtual one doesn't. */
const later = (callback: () => void): void => void setTimeout(AsyncResource.bind(callback), 5);

/** Within 5 ms. */
const at = (ms: number): unknown => expect.closeTo(ms, -1);

describe('A call that its holder does not await', () => {
  const STARTS: Record<string, (call: Call) => void> = {
    'a timer': (call) => later(() => void call()),
    'a listener': (call) => void new EventEmitter().on('paid', () => void call()).emit('paid'),
    // oxlint-disable-next-line typescript/no-misused-promises -- the mistake under test
    'forEach(async)': (call) => [1].forEach(async () => void (await call())),
    'a missing await': (call) => void call(),
    'a loose then': (call) => void fixture.sleep(5).then(call),
  };
  const CALLS: Record<string, (client: LockClient, work: Call) => Promise<unknown>> = {
    run: async (client, work) => client.run('order', work),
    acquire: async (client, work) => {
      await using lock = await client.acquire('order');
      await lock.run(work);
    },
    'a list of keys': async (client, work) => client.run(['cart', 'order'], work),
    coalesce: async (client, work) => client.run('order', work, { coalesce: 'running' }),
  };

  describe.each(Object.entries(CALLS))('with %s', (_, call) => {
    test.each(Object.entries(STARTS))('loses no update when %s starts it', async (_name, start) => {
      const client = fixture.client();
      const done = deferred<unknown>();
      let balance = 0;
      await client.run('order', async () => {
        const read = balance;
        start(async () => done.resolve(await call(client, async () => balance++)));
        await fixture.sleep(100);
        balance = read + 100;
      });
      await done.promise;
      expect({ balance, warnings: fixture.warnings }).toEqual({ balance: 101, warnings: [] });
      await fixture.expectNothingLeft();
    });
  });

  test('has none of its other keys while it waits, so that its holder can take them', async () => {
    const client = fixture.client();
    let call: Promise<unknown> | undefined;
    await client.run('order', async () => {
      call = client.run(['cart', 'order'], () => 'ran');
      await fixture.sleep(100);
      expect(await client.run('cart', () => 'free', { wait: 0 })).toBe('free');
    });
    expect(await call).toBe('ran');
  });

  test('runs beside its holder with reentrant: true', async () => {
    const client = fixture.client();
    const endings = await beside(client, 100, () => [client.run('order', () => 'ran', { reentrant: true })]);
    expect(endings).toEqual([{ outcome: 'ran', ms: 0 }]);
  });

  test.each([undefined, false])('finds the result of its idempotent holder with reentrant: %s', async (reentrant) => {
    const client = fixture.client();
    let repeat: Promise<unknown> | undefined;
    const first = await client.idempotent('pay', async () => {
      repeat = client.idempotent('pay', () => 'second receipt', { reentrant });
      await fixture.sleep(100);
      return 'first receipt';
    });
    expect([first, await repeat]).toEqual(['first receipt', 'first receipt']);
  });

  test.each([
    [Infinity, 60_000],
    [2_000, 2_000],
  ])('outwaits a long holder with wait: Infinity; slowWait: %d logs one hint after %d ms', async (slowWait, hintMs) => {
    const client = fixture.client({ slowWait, warnings: { LONG_HOLD: 'off' } });
    const hints = (): string[] => fixture.warnings.filter((line) => line.includes('NESTED_CALL_REFUSED'));
    const endings = await beside(client, 300_000, () => [
      ...[1, 2].map(async () => client.run('order', () => 'ran', { wait: Infinity })),
      fixture.sleep(hintMs - 10).then(hints),
      fixture.sleep(hintMs + 300).then(hints),
    ]);
    expect(endings.map(({ outcome }) => outcome)).toEqual(['ran', 'ran', [], [LOGGED_HINT]]);
    expect(endings[0]?.ms).toEqual(at(300_000));
    expect(hints()).toHaveLength(1);
  });

  test.each<[LockOptions, string, number]>([
    [{ wait: 0 }, 'LOCK_BUSY', 0],
    [{ maxWaiters: 0 }, 'LOCK_BUSY', 0],
    [{ wait: 500 }, 'LOCK_TIMEOUT', 500],
  ])('is refused with %j, and the remedy is in each error and once in the log', async (options, code, ms) => {
    const client = fixture.client();
    for (const key of ['order:1', 'order:2']) {
      const endings = await beside(client, 1_000, () => [client.run(key, () => 'ran', options)], key);
      expect(endings).toMatchObject([{ outcome: { code, message: expect.stringMatching(HINT) }, ms: at(ms) }]);
    }
    expect(fixture.warnings).toEqual([LOGGED_HINT]);
  });

  test('logs the remedy if its refusal is no error', async () => {
    const client = fixture.client();
    const endings = await beside(client, 100, () => [client.tryRun('order', () => 'ran')]);
    expect(endings).toMatchObject([{ outcome: { ran: false, reason: 'busy' } }]);
    expect(fixture.warnings).toEqual([LOGGED_HINT]);
  });

  test('counts for maxWaiters, until it gives up', async () => {
    const client = fixture.client();
    const call = async (wait: number) => client.run('order', () => 'ran', { maxWaiters: 2, wait });
    const endings = await beside(client, 1_000, () => [
      ...[5_000, 100, 5_000].map(call),
      fixture.sleep(200).then(async () => call(5_000)),
    ]);
    expect(endings).toMatchObject([
      { outcome: 'ran' },
      { outcome: { code: 'LOCK_TIMEOUT' } },
      { outcome: { code: 'LOCK_BUSY', details: expect.stringContaining('"maxWaiters" is 2') }, ms: at(0) },
      { outcome: 'ran' },
    ]);
  });

  test.each([
    ['one key', 'order'],
    ['a list of keys', ['cart', 'order']],
  ])('for %s stops with its signal, and leaves no listener on it', async (_, key) => {
    const client = fixture.client();
    const signals = [AbortSignal.timeout(400), new AbortController().signal];
    const endings = await beside(client, 1_000, () =>
      signals.map(async (signal) => client.run(key, () => 'ran', { signal })),
    );
    expect(endings).toMatchObject([
      { outcome: { code: 'LOCK_ABORTED' }, ms: at(400) },
      { outcome: 'ran', ms: at(1_000) },
    ]);
    expect(signals.flatMap((signal) => getEventListeners(signal, 'abort'))).toEqual([]);
    expect(fixture.warnings).toEqual([]);
  });

  test('acquires a new lock once its holder has lost the old one', async () => {
    const client = fixture.client();
    const [call] = await beside(client, 5_000, (outer) => [
      client.run('order', (lock) => lock.fencingToken > outer.fencingToken),
      fixture.sleep(1_000).then(async () => {
        await fixture.redis.del(fixture.redisKey('order'));
        await outer.extend();
      }),
    ]);
    expect(call?.outcome).toBe(true);
    expect(call?.ms).toBeGreaterThan(1_000);
    expect(call?.ms).toBeLessThan(1_260);
  });

  test.each([
    ['runs after its holder', 10_000, 'ran', 1_000],
    ['is refused when the drain ends', 200, { code: 'LOCK_SHUTDOWN' }, 600],
  ])('in a shutdown %s', async (_, drain, outcome, ms) => {
    const client = fixture.client({ shutdown: { drain } });
    const closed = fixture.sleep(400).then(async () => (await client.close(), fixture.now));
    const endings = await beside(client, 1_000, () => [client.run('order', () => 'ran', { wait: Infinity })]);
    expect(endings).toMatchObject([{ outcome, ms: at(ms) }]);
    expect(await closed).toEqual(at(ms));
  });

  test('runs although the client closes right after its holder has ended', async () => {
    const client = fixture.client({ shutdown: { drain: 10_000 } });
    let call: Promise<string> | undefined;
    await client.run('order', async () => {
      call = client.run('order', () => 'ran');
      await fixture.sleep(20);
    });
    await client.close();
    expect(await call).toBe('ran');
  });

  test('that starts the next one does not use up the drain', async () => {
    const client = fixture.client({ shutdown: { drain: 10_000 } });
    const stopped = deferred<unknown>();
    const poll = async (): Promise<void> =>
      client.run('order', async () => {
        await fixture.sleep(100);
        poll().catch(stopped.resolve);
      });
    await poll();
    const started = fixture.now;
    await client.close();
    expect(await stopped.promise).toMatchObject({ code: 'LOCK_SHUTDOWN' });
    expect(fixture.now - started).toBeLessThan(250);
  });
});

describe('A call that its holder awaits only later', () => {
  test.each([
    [20, 20],
    [3_000, 255],
  ])('re-enters when that happens after %d ms, at most %d ms late', async (afterMs, lateMs) => {
    const client = fixture.client();
    await client.run('order', async (outer) => {
      const started = fixture.now;
      const call = client.run('order', (lock) => ({ token: lock.fencingToken, ms: fixture.now - started }));
      await fixture.sleep(afterMs);
      const { token, ms } = await call;
      expect(token).toBe(outer.fencingToken);
      expect(ms).toBeGreaterThanOrEqual(afterMs);
      expect(ms).toBeLessThan(afterMs + lateMs);
    });
    expect(fixture.warnings).toEqual([]);
  });

  test.each([
    [100, 35, 'in order', 0],
    [30, 1, 'in reverse', 0],
    [40, 20, 'in order', 40],
  ])(
    'is not delayed if it is one of %d calls of %d ms that are awaited %s, beside %d listeners',
    async (length, ms, order, listeners) => {
      const client = fixture.client();
      const started = fixture.now;
      let unawaited: Promise<unknown>[] = [];
      const tookMs = await client.run('order', async () => {
        unawaited = Array.from({ length: listeners }, async () => client.run('order', () => 'ran'));
        const calls = Array.from({ length }, async () => client.run('order', async () => fixture.sleep(ms)));
        for (const call of order === 'in order' ? calls : calls.toReversed()) await call;
        return fixture.now - started;
      });
      await Promise.all(unawaited);
      expect(tookMs).toBeLessThan(length * (ms + 2) + 30);
    },
  );
});

describe('A call on a semaphore that its holder does not await', () => {
  test.each([
    [2, 0],
    [1, 1_000],
  ])('with %d permits starts after %d ms', async (permits, ms) => {
    const client = fixture.client();
    const started = fixture.now;
    let call: Promise<number> | undefined;
    const holder = async () => {
      call = client.run('uploads', () => fixture.now - started, { permits });
      await fixture.sleep(1_000);
    };
    await client.run('uploads', holder, { permits });
    expect(await call).toEqual(at(ms));
  });

  test('is refused if the attempt for a permit of its own outlasts its wait', async () => {
    const client = fixture.client();
    await fixture.client().acquire('uploads', { permits: 2 });
    let refusal: Promise<unknown> | undefined;
    const holder = async () => {
      fixture.stallServers(150);
      refusal = rejection(client.run('uploads', () => 'ran', { permits: 2, wait: 100 }));
      await fixture.sleep(20);
    };
    await client.run('uploads', holder, { permits: 2 });
    expect(await refusal).toMatchObject({ code: 'LOCK_UNAVAILABLE' });
  });

  test('reports an outage that outlasts its wait, not a timeout', async () => {
    const client = fixture.client();
    const holder = async () => {
      fixture.servers[0]!.refusal = 'READONLY';
      const calls = [400, 500, 600, 700].map(async (wait) =>
        rejection(client.tryRun('uploads', () => 'ran', { permits: 5, wait })),
      );
      await fixture.sleep(1_000);
      fixture.servers[0]!.refusal = undefined;
      return calls;
    };
    const errors = await Promise.all(await client.run('uploads', holder, { permits: 5 }));
    for (const error of errors) expect(error).toMatchObject({ code: 'LOCK_UNAVAILABLE' });
  });

  test('re-enters if no permit is free and its holder awaits it later', async () => {
    const client = fixture.client();
    const upload = async (work: Call) => client.run('uploads', work, { permits: 2 });
    const holder = async () => {
      await fixture.sleep(10);
      const call = upload(async () => 'ran');
      await fixture.sleep(10);
      return call;
    };
    expect(await Promise.all([upload(holder), upload(holder)])).toEqual(['ran', 'ran']);
  });
});

describe('Work that returns another thenable than a promise', () => {
  // oxlint-disable-next-line unicorn/no-thenable -- like Knex's transaction, or a query builder
  const thenable = (start: Call): PromiseLike<unknown> => ({ then: (...handlers) => start().then(...handlers) });

  test('awaits the calls that it has started', async () => {
    const client = fixture.client();
    const work = () => {
      const call = client.run('order', () => 'entered', { wait: 100 });
      return thenable(() => call);
    };
    expect(await client.run('order', work)).toBe('entered');
  });

  test("doesn't make a lazy one's calls take turns", async () => {
    const client = fixture.client();
    const upload = async () => client.run('uploads', async () => fixture.sleep(100), { permits: 3 });
    const started = fixture.now;
    await client.run('uploads', () => thenable(async () => Promise.all([upload(), upload()])), { permits: 3 });
    expect(fixture.now - started).toBeLessThan(150);
  });
});

describe('A call whose await a callback hides', () => {
  const hidden = async (call: Call): Promise<unknown> =>
    new Promise((resolve, reject) => later(() => void call().then((value) => resolve(value), reject)));

  test('re-enters only with reentrant: true', async () => {
    const client = fixture.client();
    const nest = async (reentrant?: boolean) =>
      client.run('order', async () => hidden(async () => client.run('order', () => 'ran', { reentrant })));
    expect(await rejection(nest())).toMatchObject({ code: 'LOCK_TIMEOUT', message: expect.stringMatching(HINT) });
    expect(await nest(true)).toBe('ran');
  });

  test("is told of the option for a test's module, which lets it through a mocked transaction", async () => {
    // Vitest's mocks add a handler to each promise that they return.
    const transaction = (work: Call): Promise<unknown> => {
      const result = work();
      result.catch(() => undefined);
      return result;
    };
    const nest = async (client: LockClient) =>
      client.run('order', async () => transaction(async () => client.run('order', () => 'ran')));
    expect(await rejection(nest(fixture.client()))).toMatchObject({
      code: 'LOCK_TIMEOUT',
      message: expect.stringContaining(`set "reentrant: true" only on the test's module`),
    });
    expect(await nest(fixture.client({ reentrant: true }))).toBe('ran');
  });

  test.each([
    [undefined, hidden, undefined],
    [true, hidden, 'ran'],
    [undefined, async (call: Call) => call(), 'ran'],
    [false, async (call: Call) => call(), undefined],
  ])('follows the same rules if it is a task (reentrant: %s, case %#)', async (reentrant, through, result) => {
    const client = fixture.client();
    const task = client.guard('report', async () => 'ran', { reentrant, minHold: 0 });
    expect(await client.run('scheduler:report', async () => through(task))).toBe(result);
  });
});

test('Looking for an await ignores and restores how the application formats stack traces', async () => {
  const client = fixture.client();
  const settings = () => ({
    prepareStackTrace: Reflect.get(Error, 'prepareStackTrace') as unknown,
    stackTraceLimit: Error.stackTraceLimit,
  });
  const [before, own] = [settings(), { prepareStackTrace: () => 'formatted', stackTraceLimit: 0 }];
  Object.assign(Error, own);
  try {
    expect(await client.run('order', async () => client.run('order', settings))).toEqual(own);
    expect(await beside(client, 100, () => [client.run('order', settings)])).toEqual([{ outcome: own, ms: at(100) }]);
  } finally {
    Object.assign(Error, before);
  }
});
