import { expect, test } from '@jest/globals';
import { LockService, type LockClient } from 'nestjs-redis-lock';
import { hostname } from 'node:os';
import { VERSION } from '../../libs/redis-lock/src/dashboard/page-files.js';
import { NestFixture } from '../nest/support/nest-fixture.js';
import type { TestServer } from '../nest/support/test-server.js';
import { rejection } from '../support/assertions/outcomes.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { dashboard } from './support/dashboard-app.js';
import { PageStream } from './support/page-stream.js';

const HERE = { host: hostname(), pid: process.pid };

describeWithRedis('The dashboard stream', () => {
  const fixture = NestFixture.use();

  async function node(): Promise<TestServer> {
    return fixture.server({ imports: [dashboard({ actions: true })] });
  }

  async function openStream(server: TestServer, key?: string): Promise<PageStream> {
    const query = key === undefined ? '' : `&lock=${encodeURIComponent(key)}`;
    const stream = await PageStream.open(`${server.url}/locks?stream${query}`);
    fixture.closeLater(() => stream.close());
    return stream;
  }

  /** Starts callers that wait until the test ends. */
  function queueUp(locks: LockClient, key: string, count: number): void {
    for (let n = 0; n < count; n++) locks.run(key, () => undefined, { wait: '1m' }).catch(() => undefined);
  }

  test('counts all waiting callers, including those behind a holder in their own process', async () => {
    const [one, other] = [await node(), await node()];
    await one.locks.acquire('order:7', { reentrant: false });
    queueUp(one.locks, 'order:7', 20);
    queueUp(other.locks, 'order:7', 30);
    const silent = fixture.client();
    queueUp(silent, 'order:7', 1);
    const page = await openStream(other);
    const row = await page.until('all are counted', ({ locks }) =>
      locks?.changed.find(({ key, waiting }) => key === 'order:7' && waiting === 51),
    );
    expect(row.holders).toEqual([expect.objectContaining({ ...HERE, mode: 'lock', confirmed: true })]);
    expect(Date.now() - (row.waitingSince ?? 0)).toBeLessThan(60_000);
    const processes = await page.until(
      'all processes appear',
      ({ processes: rows }) =>
        rows?.length === 3 && rows.every(({ waits }) => waits === 1) && rows.some(({ holds }) => holds > 0) && rows,
    );
    expect(processes.map(({ holding }) => holding).flat()).toEqual(['order:7']);
    expect(processes.flatMap(({ version }) => version ?? [])).toEqual([VERSION, VERSION]);
  });

  test('sends a lock only once until it changes', async () => {
    const server = await node();
    // The lease is so long that it isn't renewed during the test.
    await server.locks.acquire('order:7', { ttl: '10m' });
    const page = await openStream(server);
    const framesWith = (key: string): number =>
      page.frames.filter(({ locks }) => locks?.changed.some((row) => row.key === key)).length;
    await waitFor(() => framesWith('order:7') > 0, { what: 'the lock appears' });
    const before = framesWith('order:7');
    for (const key of ['order:8', 'order:9']) {
      await server.locks.acquire(key);
      await waitFor(() => framesWith(key) > 0, { what: `${key} appears in a later scan` });
    }
    expect(framesWith('order:7')).toBe(before);
  });

  test('does not count the candidates of an election as waiting callers, although they do not report', async () => {
    const server = await node();
    for (const locks of [fixture.client(), fixture.client()]) locks.elect('leader', { onElected: () => undefined });
    await waitFor(async () => (await server.locks.inspect('leader')).waiters[0]?.listening, { what: 'one waits' });
    const page = await openStream(server, 'leader');
    const open = await page.until('the lock appears', (frame) => frame.open);
    expect(open).toMatchObject({ held: 1, waiting: 0, candidates: 1, waiters: [{ isCandidate: true }] });
  });

  test('does not count a waiter that has died in the queue', async () => {
    const server = await node();
    await server.locks.acquire('order:7');
    const queue = `${fixture.redisKey('order:7')}:queue`;
    await fixture.redis
      .multi()
      .zadd(queue, 1, `web-2-411-${'0'.repeat(32)}#1`)
      .pexpire(queue, 600_000)
      .exec();
    const page = await openStream(server, 'order:7');
    const open = await page.until('the queue appears', ({ open: lock }) => lock?.waiters.length === 1 && lock);
    expect(open).toMatchObject({ held: 1, waiting: 0, waiters: [{ host: 'web-2', listening: false }] });
  });

  test('has the events of a lock from every process', async () => {
    const [one, other] = [await node(), await node()];
    const first = await one.locks.acquire('order:7');
    // A client that has waited for a lock is subscribed, so it's notified of the forced release.
    const next = other.locks.acquire('order:7', { wait: '1m' });
    await waitFor(async () => (await one.locks.inspect('order:7')).waiters[0]?.listening, {
      what: 'the waiter is subscribed',
    });
    await first.release();
    const held = await next;
    expect(await rejection(one.locks.run('order:7', () => undefined, { wait: 0 }))).toMatchObject({
      code: 'LOCK_BUSY',
    });
    // The holder's own process times out however late Redis replies, and its report then has all of its events.
    expect(await rejection(other.locks.run('order:7', () => undefined, { wait: 20 }))).toMatchObject({
      code: 'LOCK_TIMEOUT',
    });
    const page = await openStream(one, 'order:7');
    const opened = await page.until(
      'the events appear',
      ({ open }) => open?.events.some(({ what }) => what === 'timedOut') && open,
    );
    expect(opened.holders).toEqual([expect.objectContaining({ ...HERE, token: held.fencingToken })]);
    // The next caller may acquire the lock before the first gets its release reply, and on a busy machine may renew it.
    const events = opened.events.filter(({ what }) => what !== 'renewed');
    const [ofNext, ofFirst] = [true, false].map((isNext) =>
      events.filter(({ token }) => (token === held.fencingToken) === isNext).map(({ what }) => what),
    );
    expect(ofFirst).toEqual(['acquired', 'released', 'busy', 'timedOut']);
    expect(ofNext).toEqual(['acquired']);
    await other.locks.forceRelease('order:7', { by: 'ada' });
    const forced = await page.until('it was taken away', ({ open }) =>
      open?.events.find(({ what }) => what === 'forced'),
    );
    expect(forced).toMatchObject({ ...HERE, detail: 'ada', token: held.fencingToken });
    const free = await page.until('it is free', ({ open }) => open?.held === 0 && open);
    expect(free).toMatchObject({ holders: [], waiting: 0, handedOff: false });
  });

  test('has the recent activity of all processes', async () => {
    const [one, other] = [await node(), await node()];
    for (const { locks } of [one, other]) await locks.run('order:7', () => undefined);
    const page = await openStream(one);
    const row = await page.until('it is reported', ({ activity }) =>
      activity?.templates.find(({ template, acquired }) => template === 'order:<>' && acquired >= 2),
    );
    expect(row).toMatchObject({ lost: 0, timedOut: 0, busy: 0, wait: { p50: expect.any(Number) } });
    const { activity } = page.frames.find((frame) => (frame.activity?.points.length ?? 0) > 0) ?? {};
    expect(activity?.points).toHaveLength(activity?.keep ?? 0);
  });

  test('has semaphores and read/write locks', async () => {
    const server = await node();
    const partner = server.locks.semaphore('partner', { permits: 5 });
    for (let n = 0; n < 3; n++) await partner.acquire();
    await server.locks.readWrite('catalogue').read.acquire();
    const page = await openStream(server);
    const rowOf = async (key: string): Promise<unknown> =>
      page.until(`${key} appears`, ({ locks }) => locks?.changed.find((each) => each.key === key));
    expect(await rowOf('partner')).toMatchObject({ kind: 'semaphore', permits: { taken: 3, all: 5 }, held: 3 });
    expect(await rowOf('catalogue')).toMatchObject({
      kind: 'readWrite',
      holders: [expect.objectContaining({ mode: 'read' })],
    });
  });

  test('reports that Redis is unreachable', async () => {
    const server = await fixture.server({ lock: { connection: 'redis://127.0.0.1:1' }, imports: [dashboard()] });
    const page = await openStream(server);
    const problems = await page.until('the problem is reported', (frame) => frame.problems?.length && frame.problems);
    expect(problems).toMatchObject([{ reason: 'unreachable', message: expect.stringContaining('Redis') }]);
    expect(server.app.get(LockService)).toBe(server.locks);
  });
});
