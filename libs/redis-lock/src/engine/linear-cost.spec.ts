import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { createLockClient } from '../create-lock-client.js';
import type { LockClient } from '../client/lock-client.js';
import { now } from '../shared/clock.js';
import { LinkedList } from '../shared/linked-list.js';
import { MemoryLockStore } from '../store/memory/memory.store.js';
import { coreOf } from '../client/core-of.js';

type Scenario = (count: number, client: () => LockClient) => Promise<unknown>;

async function each<T>(count: number, work: (n: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, async (_, n) => work(n)));
}

const SCENARIOS: Record<string, Scenario> = {
  async 'holds that end during a shutdown'(count, client) {
    const locks = client();
    const held = await each(count, async (n) => locks.acquire(`k${n}`));
    const waiting = coreOf(locks).engine.shutdown.waitForCallers(now());
    for (const lock of held) await lock.release();
    await waiting;
  },
  async 'fixed leases that expire one after another'(count, client) {
    const locks = client();
    const held = await each(count, async (n) => locks.acquire(`k${n}`, { ttl: 2_000 + 2 * n, renew: false }));
    let lost = 0;
    for (const lock of held) lock.signal.addEventListener('abort', () => lost++);
    await jest.advanceTimersByTimeAsync(2_000 + 2 * count);
    expect(lost).toBe(count);
  },
  async 'permits that are taken away'(count, client) {
    const semaphore = client().semaphore('k', { permits: count });
    const held = await each(count, async () => semaphore.acquire());
    await jest.advanceTimersByTimeAsync(2_500);
    await client().forceRelease('k');
    await jest.advanceTimersByTimeAsync(10);
    expect(held.filter((lock) => lock.lost?.reason === 'forced')).toHaveLength(count);
  },
  async 'callers of two processes that take turns at a key'(count, client) {
    const clients = [client(), client()];
    const work = async (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 1));
    const done = each(count, async (n) => clients[n % 2]?.run('k', work, { wait: '1h' }));
    await jest.advanceTimersByTimeAsync(3 * count);
    await done;
  },
};

/** Calls back whenever an element is read from a list, by whichever method. Returns a function that ends this. */
function onListRead(onRead: () => void): () => void {
  const add = Reflect.get(LinkedList.prototype, 'add');
  const spy = jest.spyOn(LinkedList.prototype, 'add').mockImplementation(function (this: LinkedList<object>, value) {
    return Object.defineProperty(add.call(this, value), 'value', {
      get() {
        onRead();
        return value;
      },
      set(next: object) {
        value = next;
      },
    });
  });
  return () => spy.mockRestore();
}

describe('Ten times as many callers cost about ten times as many reads of list elements', () => {
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());

  async function stepsOf(scenario: Scenario, count: number): Promise<number> {
    let steps = 0;
    const stopCounting = onListRead(() => steps++);
    const store = new MemoryLockStore();
    const clients: LockClient[] = [];
    await scenario(count, () => {
      const client = createLockClient({ store, logger: { warn: () => undefined } });
      clients.push(client);
      return client;
    }).finally(stopCounting);
    const closed = Promise.all(clients.map(async (client) => client.close()));
    await jest.advanceTimersByTimeAsync(60_000);
    await closed;
    await store.close();
    return steps;
  }

  test.each(Object.entries(SCENARIOS))('%s', async (_, scenario) => {
    const [few, many] = [await stepsOf(scenario, 100), await stepsOf(scenario, 1_000)];
    expect(few).toBeGreaterThanOrEqual(100);
    expect(many).toBeLessThanOrEqual(20 * few);
  });
});
