import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, test } from '@jest/globals';
import {
  createLockClient,
  currentLock,
  holdLocks,
  LockBusyError,
  LockUnavailableError,
  type LockClient,
  type LockHandle,
  type RunOptions,
} from 'nestjs-redis-lock/core';
import { collectGarbage } from '../../../../../test/support/assertions/collect-garbage.js';
import { MemoryFixture, outcomeOf } from '../../../../../test/support/fixtures/memory-fixture.js';
import { advanceUntilSettled } from '../../../../../test/support/time/no-time.js';
import { recordEvents, rejection } from '../../../../../test/support/assertions/outcomes.js';
import { deferred } from '../../../../../test/support/time/wait-for.js';

const RUNNING = { coalesce: 'running' } as const;
const NEXT = { coalesce: 'next' } as const;
const failed = (code: string): unknown => ({ error: expect.objectContaining({ code }) });
const pause = async (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Calls on the key `order`, whose work takes 100 ms and returns the name of its call. */
function callsOf(client: LockClient) {
  const ran: string[] = [];
  const work = (name: string) => async (): Promise<string> => {
    ran.push(name);
    await pause(100);
    return name;
  };
  return {
    ran,
    run: (name: string, options: RunOptions) => outcomeOf(client.run('order', work(name), options)),
    tryRun: (name: string, options: RunOptions) => outcomeOf(client.tryRun('order', work(name), options)),
  };
}

describe('coalesce', () => {
  const fixture = MemoryFixture.use();

  describe("'running'", () => {
    test('keeps no reference to a caller that has left a hanging run', async () => {
      const { client } = fixture.client();
      const end = deferred();
      const leading = client.run('order', async () => end.promise, RUNNING);
      await fixture.pass(10);
      const followAndLeave = async (): Promise<WeakRef<object>> => {
        const stop = new AbortController();
        const following = rejection(client.run('order', () => undefined, { ...RUNNING, signal: stop.signal }));
        await fixture.pass(10);
        stop.abort();
        return new WeakRef((await following) as object);
      };
      const error = await followAndLeave();
      await collectGarbage();
      expect(error.deref()).toBeUndefined();
      end.resolve();
      await leading;
    });

    test.each<RunOptions>([{}, { fair: true }, { mode: 'write' }, { wait: 0 }, { maxWaiters: 0 }, { maxWaiters: 1 }])(
      'joins the call that is acquiring or running, and a later call runs again, with %j',
      async (own) => {
        const { client } = fixture.client();
        const refused = recordEvents(client, 'refused');
        const { ran, run } = callsOf(client);
        const options = { ...RUNNING, ...own };
        const calls = [run('a', options), run('b', options), run('c', options)];
        await fixture.pass(50);
        calls.push(run('d', options));
        await fixture.pass(60);
        calls.push(run('e', options));
        await fixture.pass(110);
        expect(calls.map(({ value }) => value)).toEqual(['a', 'a', 'a', 'a', 'e']);
        expect([ran, refused]).toEqual([['a', 'e'], []]);
        await fixture.expectFree();
      },
    );

    test("lets no caller join a run that released its lock early, so the run can't wait for itself", async () => {
      const { client } = fixture.client();
      const retry = async (lock: LockHandle): Promise<string> => {
        await lock.release();
        return client.run('order', () => 'second', RUNNING);
      };
      const call = outcomeOf(client.run('order', retry, RUNNING));
      await fixture.pass(10);
      expect(call.value).toBe('second');
    });

    test('sends one acquire and one release for all callers', async () => {
      const { client, link } = fixture.client();
      const { run } = callsOf(client);
      for (const name of 'abcdef') run(name, RUNNING);
      await fixture.pass(200);
      expect([link.acquires.length, link.releases.length]).toEqual([1, 1]);
    });

    test('runs again for a caller that calls as soon as it has the result', async () => {
      const { client } = fixture.client();
      let runs = 0;
      const twice = async (): Promise<number[]> => [
        await client.run('order', () => ++runs, RUNNING),
        await client.run('order', () => ++runs, RUNNING),
      ];
      const results = await advanceUntilSettled(Promise.all([twice(), twice()]));
      expect(results.flat()).toEqual([1, 2, 1, 2]);
    });

    test('shares nothing with another key, or with a call without the option', async () => {
      const { client } = fixture.client();
      const { run } = callsOf(client);
      const calls = [run('a', RUNNING), run('b', {}), outcomeOf(client.run('other', () => 'c', RUNNING))];
      await fixture.pass(210);
      expect(calls).toEqual([{ value: 'a' }, { value: 'b' }, { value: 'c' }]);
    });
  });

  describe("'next'", () => {
    test('has one run in progress and one pending, with the newest work', async () => {
      const { ran, run } = callsOf(fixture.client().client);
      const calls = [run('a', NEXT)];
      for (const name of 'bcd') {
        await fixture.pass(20);
        calls.push(run(name, NEXT));
      }
      await fixture.pass(200);
      expect(calls.map(({ value }) => value)).toEqual(['a', 'd', 'd', 'd']);
      expect(ran).toEqual(['a', 'd']);
    });

    test("doesn't run the work of a caller that has left", async () => {
      const { run } = callsOf(fixture.client().client);
      run('a', NEXT);
      await fixture.pass(10);
      const calls = [run('b', NEXT), run('c', { ...NEXT, wait: 10 })];
      await fixture.pass(200);
      expect(calls).toEqual([{ value: 'b' }, failed('LOCK_TIMEOUT')]);
    });

    test("reports busy to tryRun during a run, whereas 'running' joins the run", async () => {
      const { run, tryRun } = callsOf(fixture.client().client);
      run('a', NEXT);
      await fixture.pass(10);
      const calls = [tryRun('b', NEXT), tryRun('c', RUNNING)];
      await fixture.pass(100);
      expect(calls.map(({ value }) => value)).toEqual([
        { ran: false, reason: 'busy' },
        { ran: true, value: 'a' },
      ]);
    });

    test('gets no warning for waiting behind a long run', async () => {
      const { run } = callsOf(fixture.client({ slowWait: '10ms' }).client);
      run('a', NEXT);
      await fixture.pass(10);
      const call = run('b', NEXT);
      await fixture.pass(200);
      expect([call, fixture.warnings]).toEqual([{ value: 'b' }, []]);
    });
  });

  describe('each caller', () => {
    test('has its own wait and signal, and the other callers keep their place in the queue when it leaves', async () => {
      const theirs = await fixture.heldElsewhere('order');
      const { client } = fixture.client();
      const refused = recordEvents(client, 'refused');
      const { run } = callsOf(client);
      const leaving = new AbortController();
      const calls = [
        run('a', { ...RUNNING, wait: 20 }),
        run('b', { ...RUNNING, signal: leaving.signal }),
        run('c', RUNNING),
      ];
      await fixture.pass(10);
      const later = fixture.queue(fixture.client().client, 'order', [{}]);
      calls.push(run('d', { ...RUNNING, wait: 0 }));
      await fixture.pass(20);
      leaving.abort('gone');
      await theirs.release();
      await fixture.pass(50);
      expect(later).toEqual([]);
      await fixture.pass(60);
      expect(calls).toEqual([failed('LOCK_TIMEOUT'), failed('LOCK_ABORTED'), { value: 'c' }, failed('LOCK_BUSY')]);
      expect(calls[0]?.error).toMatchObject({ holder: { holder: expect.stringContaining('#') } });
      expect(calls[1]?.error).toMatchObject({ cause: 'gone' });
      expect(refused.map(({ code }) => code)).toEqual(['LOCK_BUSY', 'LOCK_TIMEOUT', 'LOCK_ABORTED']);
    });

    test('waits for a run that has started, however short its wait', async () => {
      const { run } = callsOf(fixture.client().client);
      const calls = [run('a', { ...RUNNING, wait: 10 }), run('b', { ...RUNNING, wait: 10 })];
      await fixture.pass(110);
      expect(calls).toEqual([{ value: 'a' }, { value: 'a' }]);
    });

    test("can leave a run that has started, unless it's doing the work", async () => {
      const { run } = callsOf(fixture.client().client);
      const leaving = new AbortController();
      const options = { ...RUNNING, signal: leaving.signal };
      const calls = [run('a', options), run('b', options), run('c', RUNNING)];
      await fixture.pass(10);
      leaving.abort();
      calls.push(run('d', options));
      await fixture.pass(1);
      expect(calls).toEqual([{}, failed('LOCK_ABORTED'), {}, failed('LOCK_ABORTED')]);
      await fixture.pass(100);
      expect([calls[0], calls[2]]).toEqual([{ value: 'a' }, { value: 'a' }]);
    });

    test.each([0, 1_000])('cancels a pending run if it is the last to leave, with a wait of %d', async (wait) => {
      const { ran, run } = callsOf(fixture.client().client);
      const leaving = new AbortController();
      const calls = ['a', 'b'].map((name) => run(name, { ...NEXT, wait, minHold: '1m', signal: leaving.signal }));
      leaving.abort();
      await fixture.pass(10);
      expect([calls, ran]).toEqual([[failed('LOCK_ABORTED'), failed('LOCK_ABORTED')], []]);
      await fixture.expectFree();
    });

    test('gives up the place in the queue if it is the last to leave', async () => {
      await fixture.heldElsewhere('order');
      const leaving = new AbortController();
      callsOf(fixture.client().client).run('a', { ...NEXT, wait: Infinity, signal: leaving.signal });
      await fixture.pass(10);
      expect(await fixture.store.inspect('order')).toMatchObject({ queued: 1 });
      leaving.abort();
      await fixture.pass(10);
      expect(await fixture.store.inspect('order')).toMatchObject({ queued: 0 });
    });

    test('gets the error of a current attempt, not an earlier one, with wait: 0', async () => {
      await fixture.heldElsewhere('order');
      const { run } = callsOf(fixture.client().client);
      run('a', RUNNING);
      const early = run('b', { ...RUNNING, wait: 0 });
      await fixture.pass(10);
      const late = run('c', { ...RUNNING, wait: 0 });
      await fixture.pass(10);
      expect(early.error).toMatchObject({ code: 'LOCK_BUSY', holder: undefined });
      expect(late.error).toMatchObject({ code: 'LOCK_BUSY', holder: { holder: expect.any(String) } });
    });

    test("gets the work's error unchanged, even if it is a LockBusyError", async () => {
      const { client } = fixture.client();
      const error = new LockBusyError('inner', 'held', undefined);
      const calls = [1, 2].map(() => outcomeOf(client.tryRun('order', async () => Promise.reject(error), RUNNING)));
      await fixture.pass(10);
      for (const call of calls) expect(call.error).toBe(error);
    });

    test('learns that the store is unreachable, not that the lock is busy', async () => {
      const { client, link } = fixture.client();
      link.acquire = async () => Promise.reject(new LockUnavailableError('order', 'down'));
      const { run, tryRun } = callsOf(client);
      const attempts = [tryRun('a', RUNNING), tryRun('b', RUNNING)];
      await fixture.pass(6_000);
      const waiters = [run('c', RUNNING), run('d', RUNNING)];
      await fixture.pass(6_000);
      expect([...attempts, ...waiters]).toEqual(Array.from({ length: 4 }, () => failed('LOCK_UNAVAILABLE')));
    });
  });

  describe('the async context', () => {
    test.each([
      [RUNNING, 'a'],
      [NEXT, 'b'],
    ])('of a run with %j comes from the caller whose work runs, locks included', async (options, expected) => {
      const { client } = fixture.client();
      const theirs = await fixture.heldElsewhere('order');
      const request = new AsyncLocalStorage<string>();
      const calls = ['a', 'b'].map((name) => {
        const work = (): unknown[] => [request.getStore(), currentLock(name).held, currentLock().key];
        return outcomeOf(
          request.run(name, async () => client.run(name, async () => client.run('order', work, options))),
        );
      });
      await fixture.pass(10);
      await theirs.release();
      await fixture.pass(10);
      expect(calls).toEqual([{ value: [expected, true, 'order'] }, { value: [expected, true, 'order'] }]);
    });

    test.each([RUNNING, NEXT])('lets a nested call with %j re-enter and do its own work', async (options) => {
      const { client } = fixture.client();
      const nested = async (): Promise<string[]> =>
        Promise.all(['a', 'b'].map(async (name) => client.run('order', () => name, options)));
      expect(await advanceUntilSettled(client.run('order', nested, options))).toEqual(['a', 'b']);
    });

    test("doesn't let a call that may not re-enter join the run that it's part of", async () => {
      const { client } = fixture.client();
      const options = { ...RUNNING, reentrant: false, wait: 50 };
      const call = outcomeOf(client.run('order', async () => client.run('order', () => 1, options), options));
      await fixture.pass(60);
      expect(call).toEqual(failed('LOCK_TIMEOUT'));
    });

    test('ends two runs that need each other with a timeout', async () => {
      const { client } = fixture.client();
      const both = async (outer: string, inner: string): Promise<unknown> =>
        client.run(outer, async () => pause(10).then(async () => client.run(inner, () => 1, RUNNING)), RUNNING);
      const calls = [outcomeOf(both('a', 'b')), outcomeOf(both('b', 'a'))];
      await fixture.pass(5_100);
      expect(calls).toEqual([failed('LOCK_TIMEOUT'), failed('LOCK_TIMEOUT')]);
    });

    test('keeps a call inside a transaction from joining, and from being joined', async () => {
      const { client } = fixture.client();
      const { run } = callsOf(client);
      const inTransaction = (name: string) =>
        outcomeOf(holdLocks(async () => client.run('order', async () => pause(100).then(() => name), RUNNING)));
      const calls = [inTransaction('a'), run('b', RUNNING)];
      await fixture.pass(150);
      calls.push(inTransaction('c'));
      await fixture.pass(200);
      expect(calls).toEqual([{ value: 'a' }, { value: 'b' }, { value: 'c' }]);
    });
  });

  describe('a run that has lost its lock', () => {
    test('fails for its callers, and takes no new ones', async () => {
      const { run } = callsOf(fixture.client().client);
      const calls = [run('a', { ...RUNNING, maxHold: 50 }), run('b', RUNNING)];
      await fixture.pass(60);
      calls.push(run('c', RUNNING));
      await fixture.pass(60);
      calls.push(run('d', RUNNING));
      await fixture.pass(60);
      expect(calls).toEqual([failed('LOCK_LOST'), failed('LOCK_LOST'), { value: 'c' }, { value: 'c' }]);
      expect(calls[0]?.error).toMatchObject({ result: 'a' });
    });

    type Ending = [reason: string, options: RunOptions, end: (client: LockClient) => unknown];
    const endings: Ending[] = [
      ['maxHold', { maxHold: 500 }, () => undefined],
      ['expired', { ttl: 500, renew: false }, () => undefined],
      ['taken', { ttl: 900 }, async () => fixture.store.admin.force({ key: 'order', member: undefined, by: 'ops' })],
      ['shutdown', {}, async (client) => advanceUntilSettled(client.close())],
    ];

    describe.each([RUNNING, NEXT])('with %j', (mode) => {
      test.each(endings)('immediately rejects the callers that only joined it: %s', async (reason, own, end) => {
        const { client } = fixture.client();
        const hung = deferred<string>();
        const options = { ...mode, ...own, wait: '1s' } as const;
        const work = async (): Promise<string> => hung.promise;
        const calls = (['run', 'tryRun', 'run'] as const).map((method) =>
          outcomeOf<unknown>(client[method]('order', work, options)),
        );
        await fixture.pass(10);
        await end(client);
        await fixture.pass(500);
        const [working] = calls.splice(mode === RUNNING ? 0 : -1, 1);
        const lost = { error: expect.objectContaining({ code: 'LOCK_LOST', reason }) };
        expect([working, ...calls]).toEqual([{}, lost, lost]);
        const error = new Error('The work failed');
        hung.reject(error);
        await fixture.pass(10);
        expect(working?.error).toBe(error);
      });
    });

    test("still gives its result to the callers with onLost: 'warn'", async () => {
      const { run } = callsOf(fixture.client().client);
      const warn = { ...RUNNING, maxHold: 50, onLost: 'warn' } as const;
      const calls = [run('a', warn), run('b', warn), run('c', RUNNING)];
      await fixture.pass(60);
      expect(calls).toEqual([{}, {}, failed('LOCK_LOST')]);
      await fixture.pass(60);
      expect(calls).toEqual([{ value: 'a' }, { value: 'a' }, failed('LOCK_LOST')]);
    });

    test('gives all callers an error with the result if the loss is only detected on release', async () => {
      const { client, link } = fixture.client();
      link.release = async () => ({ status: 'lost' });
      const { run } = callsOf(client);
      const calls = [run('a', RUNNING), run('b', RUNNING)];
      await fixture.pass(110);
      const lost = { error: { code: 'LOCK_LOST', result: 'a' } };
      expect(calls).toMatchObject([lost, lost]);
    });
  });

  describe('a drain', () => {
    test('lets a run finish for all its callers, and rejects the callers of a pending run', async () => {
      const { client } = fixture.client({ shutdown: { drain: '1s' } });
      const { ran, run } = callsOf(client);
      const calls = [run('a', RUNNING), run('b', RUNNING)];
      await fixture.pass(10);
      calls.push(run('c', NEXT), run('d', NEXT));
      await advanceUntilSettled(client.drain());
      calls.push(run('e', RUNNING));
      await fixture.pass(10);
      expect(calls).toEqual([{ value: 'a' }, { value: 'a' }, ...['c', 'd', 'e'].map(() => failed('LOCK_SHUTDOWN'))]);
      expect(ran).toEqual(['a']);
    });
  });

  test('does nothing when locks are disabled', async () => {
    await using client = createLockClient({ enabled: false });
    const gate = deferred();
    const calls = [1, 2].map(async (value) => client.run('order', async () => gate.promise.then(() => value), RUNNING));
    gate.resolve();
    expect(await advanceUntilSettled(Promise.all(calls))).toEqual([1, 2]);
  });

  describe('is rejected before anything is sent', () => {
    const ELSEWHERE = 'option "coalesce" can only be set on @Locked, run and tryRun';
    const work = (): void => {};

    test.each<[string, (client: LockClient) => Promise<unknown>, string]>([
      ['as true', async (client) => client.run('a', work, { coalesce: true as never }), "must be 'running' or 'next'"],
      ['as null', async (client) => client.tryRun('a', work, { coalesce: null as never }), '(got null)'],
      ['with several keys', async (client) => client.run(['a', 'b'], work, NEXT), 'needs a single key'],
      ['with permits', async (client) => client.run('a', work, { ...NEXT, permits: 2 }), 'an exclusive lock'],
      ['for a reader', async (client) => client.run('a', work, { ...NEXT, mode: 'read' }), 'an exclusive lock'],
      ['by acquire', async (client) => client.acquire('a', NEXT as never), ELSEWHERE],
      ['by idempotent', async (client) => client.idempotent('a', work, NEXT as never), ELSEWHERE],
      ['by a client', async () => createLockClient({ store: 'memory', ...NEXT }), ELSEWHERE],
    ])('%s', async (_, call, message) => {
      const { client, link } = fixture.client();
      const error = await rejection(call(client));
      expect(error).toMatchObject({ code: 'LOCK_ARGUMENT', details: expect.stringContaining(message) });
      expect(link.acquires).toEqual([]);
    });

    test('unless it is undefined', async () => {
      const { client } = fixture.client();
      expect(await advanceUntilSettled(client.run('a', () => 1, { coalesce: undefined }))).toBe(1);
    });
  });
});
