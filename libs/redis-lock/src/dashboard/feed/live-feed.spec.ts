import { inspect } from 'node:util';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { lockKey, LockUnavailableError, type LockClient } from 'nestjs-redis-lock/core';
import { hasLongWaits } from '../../../page/data/long-waits.js';
import { PageState } from '../../../page/data/page-state.js';
import { MemoryFixture, times } from '../../../../../test/support/fixtures/memory-fixture.js';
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

  function open(key?: string): { page: PageState; leave: () => void } {
    const page = new PageState();
    return { page, leave: feed.add({ key, send: (text) => page.apply(JSON.parse(text) as Frame) }) };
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

  describe('of a lock agrees with the list', () => {
    /** Opens the lock's page, and returns it after some time. */
    async function watched(key: string, ms: number): Promise<PageState> {
      feed = new LiveFeed(silent() as never);
      const { page } = open(key);
      await fixture.pass(ms);
      return page;
    }

    test('on how long callers have waited, although their process queues anew after each turn', async () => {
      const began = Date.now();
      for (const client of [reporting(), reporting()]) {
        for (let n = 0; n < 6; n++) client.run('order:7', async () => sleep(5_000), { wait: '1h' }).catch(() => 0);
      }
      const page = await watched('order:7', 24_000);
      expect(page.locks.get('order:7')).toMatchObject({ waiting: 7, waitingSince: began });
      expect(page.open?.waiters.map(({ since }) => since)).toEqual([began, began]);
      expect(page.open?.waiters.reduce((sum, { callers = 0 }) => sum + callers, 0)).toBe(7);
    });

    test('on how long callers have waited, although their place is older than any of them', async () => {
      await silent().acquire('order:7', { ttl: '1h' });
      const [client, began] = [reporting(), Date.now()];
      const arrivals = setInterval(() => fixture.queue(client, 'order:7', [{ wait: '3s' }]), 2_000);
      const page = await watched('order:7', 39_900);
      clearInterval(arrivals);
      const since = page.locks.get('order:7')?.waitingSince ?? 0;
      expect(since).toBeGreaterThanOrEqual(began + 36_000);
      expect(page.open?.waiters).toMatchObject([{ since }]);
    });

    test('and has the time of each fair caller', async () => {
      await silent().acquire('order:7', { ttl: '1h' });
      const [client, began] = [reporting(), Date.now()];
      for (let n = 0; n < 3; n++) {
        fixture.queue(client, 'order:7', [{ fair: true }]);
        await fixture.pass(2_000);
      }
      const page = await watched('order:7', 3_000);
      expect(page.open?.waiters.map(({ since }) => since - began)).toEqual([0, 2_000, 4_000]);
      expect(page.locks.get('order:7')?.waitingSince).toBe(began);
    });

    test.each([
      ['reports', reporting, [{ callers: 1, isFair: true }, { callers: 40 }]],
      ["doesn't report", silent, [{ otherMembers: { length: 3 } }]],
    ])('and has one row for the callers of a process that %s, except for known fair ones', async (_, process, rows) => {
      for (let n = 0; n < 3; n++) await silent().acquire('partner', { permits: 3, ttl: '1h' });
      const [client, since] = [process(), Date.now()];
      fixture.queue(client, 'partner', [{ permits: 3, fair: true }, ...times(40, { permits: 3 })]);
      const page = await watched('partner', 11_000);
      expect(page.open?.waiters).toMatchObject(rows.map((row) => ({ ...row, since })));
    });

    test('and keeps a fair caller apart from the callers behind a holder of its process', async () => {
      const client = reporting();
      fixture.queue(client, 'order:7', [{}, {}, {}, { fair: true }]);
      const page = await watched('order:7', 3_000);
      expect(page.open?.waiters).toMatchObject([
        { callers: 1, isFair: true },
        { callers: 2, member: '' },
      ]);
    });

    test('and tells the readers of a process from its writers', async () => {
      await silent().readWrite('catalog').write.acquire({ ttl: '1h' });
      const [lock, began] = [reporting().readWrite('catalog'), Date.now()];
      for (let n = 0; n < 2; n++) lock.write.run(() => 0, { wait: '1h' }).catch(() => 0);
      await fixture.pass(10_000);
      for (let n = 0; n < 3; n++) lock.read.run(() => 0, { wait: '1h' }).catch(() => 0);
      const page = await watched('catalog', 3_000);
      expect(page.open?.waiters).toMatchObject([
        { mode: 'write', callers: 2, since: began },
        { mode: 'read', callers: 3, since: began + 10_000 },
      ]);
      expect(page.locks.get('catalog')).toMatchObject({ waiting: 5, waitingSince: began });
    });

    test('and does not take the time of a candidate for that of a caller behind it', async () => {
      const candidate = reporting();
      for (const client of [silent(), candidate]) client.elect('leader', { onElected: () => undefined });
      await fixture.pass(60_000);
      const since = Date.now();
      fixture.queue(candidate, 'leader', times(1));
      const page = await watched('leader', 3_000);
      expect([page.locks.get('leader')?.waitingSince, page.open?.waiters[0]?.since]).toEqual([since, since]);
    });

    test('on whether many holders have blocked their callers for long, and on the lease that ends first', async () => {
      const partner = silent().semaphore('partner', { permits: 6 });
      for (const ttl of ['2h', '2h', '2h', '1h', '2h'] as const) await partner.acquire({ ttl });
      await fixture.pass(120_000);
      await partner.acquire({ ttl: '2h' });
      reporting()
        .semaphore('partner', { permits: 6 })
        .acquire({ wait: '1h' })
        .catch(() => 0);
      const { locks, open: lock } = await watched('partner', 3_000);
      const [listed, opened] = [locks.get('partner'), lock].map((row) => ({
        isFlagged: row && hasLongWaits(row, Date.now()),
        until: Math.min(...(row?.holders.map(({ until }) => until) ?? [])),
      }));
      expect(listed).toEqual(opened);
      expect(listed?.isFlagged).toBe(false);
    });

    test('on the length of a lease that was partly over when the page was opened', async () => {
      await silent().acquire('order:7', { ttl: '1m', renew: false });
      await shown();
      const { page } = open('order:7');
      await fixture.pass(1_000);
      expect(page.open?.holders).toEqual(page.locks.get('order:7')?.holders);
      expect(page.open?.holders[0]?.lease).toBe(59_990);
    });
  });

  test('forgets the callers of processes that have stopped, although no other reports', async () => {
    await silent().acquire('stock:1');
    const waiter = silent();
    const reporter = new Reporter(waiter as never);
    fixture.queue(waiter, 'stock:1', times(5));
    await shown();
    const { page } = open('stock:1');
    await fixture.pass(1_000);
    expect([page.locks.get('stock:1')?.waiting, page.open?.waiting]).toEqual([5, 5]);
    reporter.closed();
    void waiter.close();
    await fixture.pass(7_000);
    expect([page.locks.get('stock:1')?.waiting, page.open?.waiting, page.open?.waiters]).toEqual([0, 0, []]);
  });

  test.each([
    ['report', reporting, 2, 2],
    ["don't report", silent, 2, 2],
    ['are more than the store names', silent, 110, 100],
  ])('tells the candidates of an election from callers if they %s', async (_, process, standingBy, candidates) => {
    for (let n = 0; n <= standingBy; n++) process().elect('leader', { onElected: () => undefined });
    await shown();
    const { page } = open('leader');
    await fixture.pass(1_000);
    expect(page.locks.get('leader')).toMatchObject({ waiting: 0, candidates });
    expect(page.open?.waiters.map(({ isCandidate }) => isCandidate)).toEqual(times(candidates).map(() => true));
  });

  test("counts a caller that waits for an election's lock, also behind a candidate of its process", async () => {
    const [leader, candidate, caller] = [silent(), reporting(), silent()];
    for (const client of [leader, candidate]) client.elect('leader', { onElected: () => undefined });
    await fixture.pass(10);
    for (const client of [candidate, caller]) fixture.queue(client, 'leader', times(1));
    expect((await shown()).locks.get('leader')?.waiting).toBe(2);
  });

  test.each([
    ['20 fair callers', times(20, { fair: true }), 20],
    ['300 fair callers, more than the store names', times(300, { fair: true }), 300],
    ['callers that only its process knows', times(3), 0],
  ])(
    "counts at least what is known if a candidate's process doesn't report, and has %s",
    async (_, callers, waiting) => {
      const [leader, other] = [reporting(), silent()];
      for (const client of [leader, other]) client.elect('leader', { onElected: () => undefined });
      await fixture.pass(10);
      fixture.queue(other, 'leader', callers);
      const row = (await shown()).locks.get('leader');
      expect(row).toMatchObject({ candidates: 1, mayHaveMore: true });
      expect(row?.waiting).toBe(waiting);
    },
  );

  test('has the fair callers of an open lock, although their process waits for more keys than it reports', async () => {
    const client = reporting();
    for (let n = 0; n < 250; n++) fixture.queue(client, `order:${n}`, times(4, { reentrant: false }));
    await silent().acquire('stock');
    fixture.queue(client, 'stock', times(2, { fair: true }));
    await shown();
    const { page } = open('stock');
    await fixture.pass(2_000);
    expect(page.open?.waiters).toMatchObject([{ isFair: true }, { isFair: true }]);
  });

  test('knows that a process may wait for more keys than its report has room for', async () => {
    const client = reporting();
    for (let n = 0; n < 250; n++) fixture.queue(client, `order:${n}`, times(2, { reentrant: false }));
    const { locks, processes } = await shown();
    const rows = [...locks.values()];
    expect(rows.filter(({ waiting, mayHaveMore }) => waiting === 1 && !mayHaveMore)).toHaveLength(200);
    expect(rows.filter(({ waiting, mayHaveMore }) => waiting === 0 && mayHaveMore)).toHaveLength(50);
    expect(processes).toMatchObject([{ waits: 200, mayWaitForMore: true }]);
  });

  test("names the processes that wait for a lock, in the store's queue or behind their own holder", async () => {
    const [own, other] = [reporting(), silent()];
    fixture.queue(own, 'order:7', times(2, { reentrant: false }));
    for (const key of ['order:8', 'order:9']) await own.acquire(key);
    fixture.queue(other, 'order:8', times(1));
    const { locks } = await shown();
    const pids = ['order:7', 'order:8', 'order:9'].map((key) => locks.get(key)?.waitingProcesses.map(({ pid }) => pid));
    expect(pids).toEqual([[process.pid], [process.pid], []]);
  });

  test.each([0, 140_000])('has a hot key for 5 minutes, if its process was up for %i ms before', async (upMs) => {
    const client = reporting();
    await fixture.pass(upMs);
    await client.acquire('order:7', { ttl: '1h' });
    fixture.queue(client, 'order:7', [{ wait: 5, reentrant: false }]);
    await fixture.pass(287_000);
    const page = await shown();
    expect(page.activity?.hotKeys).toMatchObject([{ key: 'order:7', waits: 1 }]);
    await fixture.pass(19_000);
    expect(page.activity?.hotKeys).toEqual([]);
  });

  test('keeps each wait of a process that has died for 5 minutes after that wait', async () => {
    await silent().acquire('order:7', { ttl: '1h' });
    const client = silent();
    const reporter = new Reporter(client as never);
    fixture.queue(client, 'order:7', times(2, { wait: 5 }));
    await fixture.pass(200_000);
    fixture.queue(client, 'order:7', times(1, { wait: 5 }));
    const page = await shown();
    reporter.closed();
    const waitsAfter = async (ms: number): Promise<number[] | undefined> => {
      await fixture.pass(ms);
      return page.activity?.hotKeys.map(({ waits }) => waits);
    };
    expect([await waitsAfter(60_000), await waitsAfter(60_000), await waitsAfter(185_000)]).toEqual([[3], [1], []]);
  });

  test.each([
    ['reports', reporting, { count: 10, mayHaveMore: false }],
    ["doesn't report", silent, { count: 1, mayHaveMore: true }],
  ])(
    'knows whether it has counted all readers that entered together if their process %s',
    async (_, process, readers) => {
      const lock = process().readWrite('catalog');
      const writer = await lock.write.acquire();
      for (let n = 0; n < 10; n++) void lock.read.acquire({ reentrant: false });
      await fixture.pass(10);
      await writer.release();
      expect((await shown()).locks.get('catalog')).toMatchObject({ held: 1, readers });
    },
  );

  test('counts a renewal once for readers that share their lease, also after the first has left', async () => {
    const client = reporting();
    const readers = fixture.queue(client, 'catalog', times(10, { mode: 'read', ttl: '30s' }));
    await shown();
    await readers[0]?.release();
    const { page } = open('catalog');
    await fixture.pass(21_000);
    expect(page.open?.events.filter(({ what }) => what === 'renewed').map((event) => event.times)).toEqual([1, 2]);
  });

  test("has the cause of each failure in a lock's history, but takes a candidate's end for none", async () => {
    await silent().acquire('order:7', { ttl: '1h' });
    const client = reporting();
    const election = client.elect('order:7', { onElected: () => undefined });
    fixture.queue(client, 'order:7', [{ signal: AbortSignal.abort() }, { wait: 5 }]);
    await fixture.pass(10);
    await election.stop();
    await shown();
    const { page } = open('order:7');
    await fixture.pass(1_000);
    expect(page.open?.events.map(({ what, detail }) => [what, detail])).toEqual([
      ['timedOut', 'LOCK_ABORTED'],
      ['timedOut', undefined],
    ]);
    expect(page.activity?.templates.map(({ timedOut, failed }) => [timedOut, failed])).toEqual([
      [1, { LOCK_ABORTED: 1 }],
    ]);
  });

  test('counts an idempotent call whose first read the store refuses for good', async () => {
    const refusal = new LockUnavailableError('pay', 'Redis refuses it', { retryable: false });
    jest.spyOn(fixture.store.answers, 'read').mockRejectedValueOnce(refusal);
    await expect(reporting().idempotent('pay', () => 1, { wait: 100 })).rejects.toBe(refusal);
    expect((await shown()).activity?.templates).toMatchObject([{ failed: { LOCK_UNAVAILABLE: 1 } }]);
  });

  test('has the end of a cooldown once, although another process has ended it and exited', async () => {
    const [holder, operator] = [reporting(), silent()];
    reporting();
    await holder.run('report', () => undefined, { minHold: '1m' });
    await fixture.pass(10);
    await operator.forceRelease('report', { by: 'ann' });
    void operator.close();
    await shown();
    const { page } = open('report');
    await fixture.pass(2_000);
    expect(page.open?.events).toMatchObject([
      { what: 'acquired' },
      { what: 'kept' },
      { what: 'forced', detail: 'ann' },
    ]);
  });

  test('has the activity of a process that came and went between two requests, but no row for it', async () => {
    const page = await shown();
    const client = reporting();
    await client.run('report', () => undefined);
    void client.close();
    await fixture.pass(10_000);
    expect([page.activity?.templates, page.processes]).toMatchObject([[{ template: 'report', acquired: 1 }], []]);
  });

  test('keeps a point until it leaves the plot', async () => {
    await reporting().run('report', () => undefined);
    const page = await shown();
    const [at] = page.activity?.points.filter(({ total }) => total.acquired > 0).map((point) => point.at) ?? [];
    while (page.activity?.points[0]?.at !== at) await fixture.pass(500);
    await fixture.pass(2_000);
    expect(page.activity?.points[0]).toMatchObject({ at, total: { acquired: 1 } });
  });

  test('drops a removed task, until it runs again', async () => {
    const tick = reporting().guard('report', () => undefined, { every: 1_000 });
    await tick();
    const page = await shown();
    expect(page.tasks.size).toBe(1);
    await silent().removeTask('report');
    await fixture.pass(5_000);
    expect(page.tasks.size).toBe(0);
    await tick();
    await fixture.pass(5_000);
    expect(page.tasks.get('scheduler:report')?.runs).toHaveLength(1);
  });

  test('keeps the failed run that a process reports, although the store has lost its record', async () => {
    const tick = reporting().guard('report', () => Promise.reject(new Error('No paper')), { every: '1h' });
    await Promise.allSettled([tick()]);
    const page = await shown();
    const client = silent();
    // A removal that no process hears of looks like a loss of data.
    jest.spyOn(fixture.store.peers, 'say').mockResolvedValueOnce(undefined);
    await client.removeTask('report');
    await fixture.pass(10_000);
    expect(page.tasks.get('scheduler:report')?.runs).toMatchObject([{ failed: true }]);
  });

  test('keeps the rows of the processes that remain after most have closed', async () => {
    const [staying, ...closing] = Array.from({ length: 52 }, reporting);
    await staying?.acquire('report');
    const page = await shown();
    for (const client of closing) void client.close();
    for (let second = 0; second < 30; second++) {
      await fixture.pass(1_000);
      expect(page.processes).toMatchObject([{ version: expect.any(String) }]);
    }
  });

  test('learns that its lock has never been readable', async () => {
    jest.spyOn(fixture.store.admin, 'describe').mockRejectedValue(new TypeError('It is not a lock'));
    await shown();
    const { page } = open('order:7');
    await fixture.pass(1_000);
    expect(page.open).toMatchObject({ key: 'order:7', isStale: true });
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
    // A tab that has left its connection to others is back after 4 s, or later on a busy machine.
    await fixture.pass(8_000);
    const { page } = open();
    expect([page.listing, [...page.locks.keys()]]).toEqual(['complete', ['order:7']]);
  });

  test('leaves nothing of the processes in memory once it has been closed for a while', async () => {
    await reporting().run('report', () => undefined);
    feed = new LiveFeed(silent() as never);
    const { page, leave } = open();
    await fixture.pass(12_000);
    const contents = (): string =>
      inspect(
        Object.entries(feed).filter(([name]) => name !== 'client'),
        { depth: 9, maxArrayLength: null },
      );
    expect([page.activity?.templates.length, contents().includes('acquired: 1')]).toEqual([1, true]);
    leave();
    await fixture.pass(10_000);
    expect(contents().includes('acquired: 1')).toBe(false);
  });

  test('causes no request for reports when it reconnects with the same lock, and keeps its events', async () => {
    await reporting().acquire('order:7');
    feed = new LiveFeed(silent() as never);
    const { leave } = open('order:7');
    await fixture.pass(1_100);
    leave();
    await fixture.pass(4_000);
    const say = jest.spyOn(fixture.store.peers, 'say');
    const { page } = open('order:7');
    expect(say).not.toHaveBeenCalled();
    await fixture.pass(1_000);
    expect(page.open?.events).toHaveLength(1);
    say.mockClear();
    open('order:8');
    expect(say).toHaveBeenCalled();
  });

  describe('while a scan takes 20 s', () => {
    const LONG = { ttl: '1h', renew: false } as const;
    /** How many of the next pages fail. */
    let failures: number;

    // The locks come first, followed by 200 pages of other keys.
    beforeEach(() => {
      failures = 0;
      const { admin } = fixture.store;
      const list = admin.list.bind(admin);
      jest.spyOn(admin, 'list').mockImplementation(async (command) => {
        if (failures-- > 0) throw new LockUnavailableError('*', 'Redis is unreachable');
        const left = Number(command.cursor);
        if (left > 0) return { locks: [], cursor: left > 1 ? String(left - 1) : undefined };
        const page = await list(command);
        return { ...page, cursor: page.cursor ?? '200' };
      });
    });

    async function scanning(): Promise<PageState> {
      await fixture.pass(10);
      feed = new LiveFeed(silent() as never);
      const { page } = open();
      await fixture.pass(2_000);
      return page;
    }

    test('has both sides of a new deadlock at once, and the scan still gets half of the commands', async () => {
      const [a, b] = [reporting(), reporting()];
      const page = await scanning();
      await a.acquire('account:1', LONG);
      await b.acquire('account:2', LONG);
      fixture.queue(a, 'account:2', times(1));
      fixture.queue(b, 'account:1', times(1));
      await fixture.pass(2_000);
      expect(page.processes).toMatchObject(times(2).map(() => ({ holds: 1, waits: 1 })));
      await fixture.pass(36_000);
      expect(page.listing).toBe('complete');
    });

    test.each([
      ['report', reporting],
      ["don't report", silent],
    ])('loses a released lock at once, among other contended ones, if its processes %s', async (_, process) => {
      const [holder, waiter] = [process(), process()];
      const others = ['a', 'b', 'c', 'd'];
      for (const key of others) await holder.acquire(key, LONG);
      for (const key of others) fixture.queue(waiter, key, times(2));
      const held = await holder.acquire('order:7', LONG);
      const got = fixture.queue(waiter, 'order:7', times(1));
      const page = await scanning();
      expect(page.locks.get('order:7')?.waiting).toBe(1);
      await held.release();
      await fixture.pass(10);
      await got[0]?.release();
      await fixture.pass(5_000);
      expect([...page.locks.keys()].sort()).toEqual(others);
      expect(page.processes).toMatchObject([{ waits: 4 }, { holds: 4 }]);
    });

    test("lists what a lock's own page shows, without waiting for the scan", async () => {
      const held = await silent().acquire('order:7', LONG);
      const page = await scanning();
      open('order:7');
      await held.release();
      const { fencingToken } = await silent().acquire('order:7', LONG);
      await fixture.pass(1_000);
      expect(page.locks.get('order:7')?.holders).toMatchObject([{ token: fencingToken }]);
    });

    test('never has more than 1,000 locks, and prefers those that the scan has found', async () => {
      const holdAll = (name: string) => {
        const client = silent();
        for (let n = 0; n < 900; n++) fixture.queue(client, `${name}:${n}`, [LONG]);
        return client;
      };
      const first = holdAll('old');
      const page = await scanning();
      void first.close();
      holdAll('new');
      await fixture.pass(22_000);
      expect(page.locks.size).toBe(1_000);
      await fixture.pass(20_000);
      expect([page.locks.size, page.more, page.processes]).toMatchObject([900, false, [{ holds: 900 }]]);
    });

    test('keeps its locks and its progress when a page fails', async () => {
      await silent().acquire('order:7', LONG);
      const page = await scanning();
      for (let round = 0; round < 5; round++) {
        failures = 1;
        await fixture.pass(5_000);
      }
      expect([page.listing, page.locks.size]).toEqual(['complete', 1]);
    });

    test('drops what it knew after an outage', async () => {
      const held = await silent().acquire('order:7', LONG);
      const page = await scanning();
      failures = 5;
      await held.release();
      await fixture.pass(2_000);
      expect(page.listing).toBe('failed');
      await fixture.pass(5_000);
      expect([page.listing, page.locks.size]).toEqual(['partial', 0]);
    });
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
  await fixture.pass(10_000);
  expect(close).toHaveBeenCalledTimes(1);
});

test('reporting can end although the store fails to close its subscription', async () => {
  const close = jest.fn(async () => Promise.reject(new TypeError('There is no pool')));
  jest.spyOn(fixture.store.peers, 'listen').mockReturnValueOnce({ close });
  new Reporter(fixture.client({ store: fixture.store }).client as never).closed();
  await fixture.pass(1);
  expect(close).toHaveBeenCalledTimes(1);
});
