import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { lockKey, type LockClient } from 'nestjs-redis-lock/core';
import { PageState } from '../../../page/data/page-state.js';
import { MemoryFixture, times } from '../../../../../test/support/memory-fixture.js';
import { sleep, time } from '../../shared/time.js';
import type { Frame } from '../frames.js';
import { Reporter } from '../reporting/reporter.js';
import { LiveFeed } from './live-feed.js';

const fixture = MemoryFixture.use();

describe('a page', () => {
  let feed: LiveFeed;
  beforeEach(() => {
    // The scan paces itself on a timer that Jest doesn't fake.
    jest.spyOn(time, 'pause').mockImplementation(sleep as never);
  });
  afterEach(() => {
    feed.stop();
    jest.restoreAllMocks();
  });

  const silent = (): LockClient => fixture.client({ store: fixture.store, slowWait: Infinity }).client;

  function reporting(): LockClient {
    const client = silent();
    new Reporter(client as never);
    return client;
  }

  function open(): { page: PageState; leave: () => void } {
    const page = new PageState();
    return { page, leave: feed.add({ key: undefined, send: (text) => page.apply(JSON.parse(text) as Frame) }) };
  }

  /** What a page of the `dashboard` command shows once everything has arrived. */
  async function shown(): Promise<PageState> {
    await fixture.pass(10);
    feed = new LiveFeed(silent() as never);
    const { page } = open();
    await fixture.pass(12_000);
    return page;
  }

  test('has what each process waits for, although none reports', async () => {
    const [a, b, c] = [silent(), silent(), silent()];
    await a.acquire('order:7');
    await b.acquire('stock:42');
    fixture.queue(b, 'order:7', times(1));
    for (const key of ['order:7', 'stock:42']) fixture.queue(c, key, times(1));
    expect((await shown()).processes).toMatchObject([
      { holds: 0, waits: 2, waitingFor: ['order:7', 'stock:42'] },
      { holds: 1, waits: 1, holding: ['stock:42'], waitingFor: ['order:7'] },
      { holds: 1, waits: 0, holding: ['order:7'] },
    ]);
  });

  test('has every process that holds permits of a semaphore', async () => {
    const [a, b, c] = [silent(), silent(), silent()];
    for (const client of [a, a, a, a, b, c]) await client.semaphore('partner', { permits: 6 }).acquire();
    const { processes, locks } = await shown();
    expect(processes.map(({ holding }) => holding)).toEqual([['partner'], ['partner'], ['partner']]);
    expect([locks.get('partner')?.held, locks.get('partner')?.holders.length]).toEqual([6, 5]);
  });

  test.each([
    ['all processes report', reporting, reporting, 4, undefined],
    ["the waiters' processes don't report", reporting, silent, 2, true],
    ["the holder's process doesn't report", silent, reporting, 4, true],
  ])('knows whether it has counted all callers if %s', async (_, holder, waiter, waiting, mayHaveMore) => {
    await holder().acquire('order:7');
    for (const client of [waiter(), waiter()]) fixture.queue(client, 'order:7', times(2));
    const row = (await shown()).locks.get('order:7');
    expect([row?.waiting, row?.mayHaveMore]).toEqual([waiting, mayHaveMore]);
  });

  test('counts a reported caller once, although the store names only the first 100 waiters', async () => {
    await reporting().acquire('order:7');
    fixture.queue(reporting(), 'order:7', times(120, { fair: true }));
    expect((await shown()).locks.get('order:7')?.waiting).toBe(120);
  });

  test('lists every lock with waiters among 1,500, and counts all of them for their process', async () => {
    const [holder, waiter] = [silent(), silent()];
    const keys = Array.from({ length: 1_500 }, (_, n) => `order:${n}`);
    for (const key of keys) fixture.queue(holder, key, [{ ttl: '1h', renew: false }]);
    await fixture.pass(10);
    const contended = keys.filter((_, n) => n % 150 === 149);
    for (const key of contended) fixture.queue(waiter, key, times(1));
    const { locks, more, processes } = await shown();
    expect(contended.map((key) => locks.get(key)?.waiting)).toEqual(contended.map(() => 1));
    expect([locks.size, more]).toEqual([1_000, true]);
    expect(processes).toMatchObject([{ waits: 10 }, { holds: 1_500 }]);
  });

  test('labels a lock with the template that its activity has', async () => {
    await reporting().acquire(lockKey`cart:${7}:checkout`);
    const { locks, activity } = await shown();
    expect(activity?.templates.map(({ template }) => template)).toEqual(['cart:<>:checkout']);
    expect(locks.get('cart:7:checkout')?.template).toBe('cart:<>:checkout');
  });

  test('gets the complete list at once when it reconnects', async () => {
    await silent().acquire('order:7');
    feed = new LiveFeed(silent() as never);
    const { leave } = open();
    await fixture.pass(1_000);
    leave();
    await fixture.pass(2_000);
    const { page } = open();
    expect([page.listing, [...page.locks.keys()]]).toEqual(['complete', ['order:7']]);
  });
});

test("the last page can leave although the store's subscription throws as it closes", async () => {
  const close = jest.fn((): never => {
    throw new TypeError('There is no pool');
  });
  jest.spyOn(fixture.store.peers, 'listen').mockReturnValueOnce({ close });
  const { client } = fixture.client({ store: fixture.store });
  const leave = new LiveFeed(client as never).add({ key: undefined, send: () => undefined });
  leave();
  expect(close).not.toHaveBeenCalled();
  // An unhandled rejection fails the test.
  await fixture.pass(3_000);
  expect(close).toHaveBeenCalledTimes(1);
});

test('reporting can end although the store fails to close its subscription', async () => {
  const close = jest.fn(async () => Promise.reject(new TypeError('There is no pool')));
  jest.spyOn(fixture.store.peers, 'listen').mockReturnValueOnce({ close });
  new Reporter(fixture.client({ store: fixture.store }).client as never).closed();
  await fixture.pass(1);
  expect(close).toHaveBeenCalledTimes(1);
});
