import { describe, expect, jest, test } from '@jest/globals';
import { createLockClient, LockUnavailableError, MemoryLockStore, type LockClient } from 'nestjs-redis-lock/core';
import { FailoverPause } from '../../../libs/redis-lock/src/store/store-errors.js';
import { MemoryFixture, outcomeOf } from '../../support/fixtures/memory-fixture.js';

const fixture = MemoryFixture.use();
const sleep = async (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const work = () => 'ran';

function clientOf(store: MemoryLockStore, commandTimeout = 1_000): LockClient {
  const logger = { warn: (message: string) => fixture.warnings.push(message) };
  return createLockClient({ store, commandTimeout, logger, shutdown: { drain: 0 } });
}

describe.each([1_000, 250])('In the longest pause of a failover, with a commandTimeout of %d ms', (timeoutMs) => {
  /** Like the Redis store, a command waits for the connection until shortly before its timeout. */
  function pause(store: MemoryLockStore, cause: Error = new FailoverPause(), ms = 3_400): void {
    const endsAt = Date.now() + ms;
    const untilReady = async () => {
      if (Date.now() >= endsAt) return;
      await sleep(Math.min(endsAt - Date.now(), 0.98 * timeoutMs));
      if (Date.now() < endsAt) throw new LockUnavailableError('', 'no connection', { cause, mayHaveRun: false });
    };
    const hold = (part: object, ...names: string[]) => {
      for (const name of names) {
        const send = (Reflect.get(part, name) as (...args: unknown[]) => unknown).bind(part);
        Reflect.set(part, name, async (...args: unknown[]) => untilReady().then(() => send(...args)));
      }
    };
    hold(store, 'acquire', 'release', 'inspect', 'reduce', 'join');
    hold(store.admin, 'force');
  }

  /** Each returns the call to make in the pause. */
  const CALLS: [string, (locks: LockClient) => Promise<() => Promise<unknown>>, unknown][] = [
    ['tryRun', async (locks) => async () => locks.tryRun('order', work), { ran: true, value: 'ran' }],
    ['isLocked', async (locks) => async () => locks.isLocked('order'), false],
    ['an interval', async (locks) => locks.guard('poll', work, { every: '10s' }), 'ran'],
    [
      'forceRelease',
      async (locks) => {
        await fixture.heldElsewhere('order');
        return async () => (await locks.forceRelease('order')).released.length;
      },
      1,
    ],
    [
      'downgrade',
      async (locks) => {
        const lock = await locks.readWrite('order').write.acquire();
        return async () => lock.downgrade().then(() => lock.held);
      },
      true,
    ],
    [
      'join',
      async (locks) => {
        const text = (await fixture.heldElsewhere('order')).serialize();
        return async () => (await locks.join(text)).held;
      },
      true,
    ],
  ];

  async function after(cause: Error | undefined, prepare: (typeof CALLS)[number][1], pauseMs?: number) {
    const locks = clientOf(fixture.store, timeoutMs);
    const call = await prepare(locks);
    pause(fixture.store, cause, pauseMs);
    const outcome = outcomeOf(call());
    await fixture.pass(7_000);
    await Promise.all([locks.close(), fixture.pass(2 * timeoutMs)]);
    return outcome;
  }

  test.each(CALLS)('%s waits, and succeeds', async (_, prepare, value) => {
    expect(await after(undefined, prepare)).toEqual({ value });
  });

  test.each(CALLS)('%s still gives up in an outage', async (name, prepare) => {
    const error = expect.any(LockUnavailableError);
    const failed = name === 'an interval' ? { value: undefined } : { error };
    expect(await after(new Error('ECONNREFUSED'), prepare, 6_000)).toStrictEqual(failed);
  });

  test('a shutdown waits for a release', async () => {
    const locks = clientOf(fixture.store, timeoutMs);
    const lock = await locks.acquire('order');
    pause(fixture.store);
    await Promise.all([lock.release().then(async () => locks.close()), fixture.pass(4_000)]);
    expect(await fixture.store.inspect('order')).toEqual({ status: 'free' });
  });

  test('a single attempt behind another caller finds the key busy', async () => {
    const behind = async (locks: LockClient) => async () => {
      void locks.run('order', work);
      await sleep(2_000);
      return locks.tryRun('order', work);
    };
    expect(await after(undefined, behind)).toMatchObject({ value: { ran: false } });
  });
});

test('forceRelease is not sent again if the pause has cut off its reply', async () => {
  const locks = clientOf(fixture.store);
  const error = new LockUnavailableError('order', 'the connection was lost', { cause: new FailoverPause() });
  const force = jest.spyOn(fixture.store.admin, 'force').mockRejectedValue(error);
  const outcome = outcomeOf(locks.forceRelease('order'));
  await fixture.pass(5_000);
  expect([outcome, force.mock.calls.length]).toEqual([{ error }, 1]);
  await locks.close();
});

describe('A single attempt whose confirmation broke, and whose first lock is released late', () => {
  function client(): LockClient {
    const { store } = fixture;
    const broken = new LockUnavailableError('order', 'no connection', { mayHaveRun: false });
    const release = store.release.bind(store);
    Object.assign(store, { defaultReplicas: () => ({ ack: 1, timeoutMs: 100 }) });
    jest.spyOn(store, 'renew').mockImplementationOnce(() => [Promise.reject(broken)]);
    jest.spyOn(store, 'release').mockImplementationOnce(async (command) => sleep(700).then(() => release(command)));
    return clientOf(store);
  }

  test('gets the lock after that release', async () => {
    const locks = client();
    const outcome = outcomeOf(locks.tryRun('order', work));
    await fixture.pass(1_000);
    expect(outcome).toEqual({ value: { ran: true, value: 'ran' } });
    await locks.close();
  });

  test('finds a semaphore busy that another caller has filled meanwhile', async () => {
    const locks = client();
    const outcome = outcomeOf(locks.semaphore('order', { permits: 1 }).tryRun(work));
    await fixture.pass(10);
    void fixture.client().client.semaphore('order', { permits: 1 }).acquire();
    await fixture.pass(1_500);
    expect(outcome).toMatchObject({ value: { ran: false } });
    await locks.close();
  });
});
