import { setTimeout as realSleep } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { connected } from '../time/connected.js';
import { rejection, timed } from '../assertions/outcomes.js';
import { callsOf } from '../inspecting/queue.js';
import { VirtualFixture } from './virtual-fixture.js';

describe.each(['redis', 'redlock', 'memory'] as const)('Virtual time on %s', (backend) => {
  const fixture = VirtualFixture.use(backend);

  test('lets clients exclude each other while minutes pass', async () => {
    const [holder, client] = [fixture.client(), fixture.client()];
    const lock = await holder.acquire('order');
    const { ms } = await timed(async () => fixture.sleep(120_000));
    expect(ms).toBeCloseTo(120_000);
    expect(await client.tryAcquire('order')).toBeNull();
    expect(await lock.release()).toBe('released');
    expect(await client.run('order', () => 'ran')).toBe('ran');
    await fixture.expectNothingLeft();
  });

  test('finds a lock that is left behind', async () => {
    await fixture.client().acquire('order');
    await expect(fixture.expectNothingLeft()).rejects.toThrow('order');
  });

  test('stops the renewals of a blocked client', async () => {
    const holder = fixture.client();
    const lock = await holder.acquire('order', { ttl: '3s' });
    await fixture.block(holder, 3_100);
    expect(await fixture.client().tryAcquire('order')).not.toBeNull();
    await fixture.sleep(1);
    expect(lock.signal.aborted).toBe(true);
  });
});

describe('Virtual time', () => {
  const fixture = VirtualFixture.use();

  test('repeats a run exactly with the same seed, and not with another', async () => {
    const run = async (seed: number): Promise<unknown> => {
      await fixture.clear();
      fixture.start(seed);
      const log = await fixture.commandLog();
      const work = async (): Promise<void> => fixture.sleep(700);
      await Promise.all([1, 2, 3].map(async () => fixture.client().run('order', work)));
      return log.calls();
    };
    const first = await run(7);
    expect(await run(7)).toEqual(first);
    expect(await run(8)).not.toEqual(first);
  });

  test('blocks only the given client, regardless of which client was called last', async () => {
    const [blocked, other] = [fixture.client(), fixture.client()];
    const [lost, kept] = await Promise.all([blocked.acquire('a', { ttl: '3s' }), other.acquire('b', { ttl: '3s' })]);
    await Promise.all([kept.extend('4s'), lost.extend('4s')]);
    const blocking = fixture.block(blocked, 10_000);
    await fixture.sleep(9_999);
    expect([await fixture.isFree('a'), await fixture.isFree('b')]).toEqual([true, false]);
    await blocking;
    expect(await kept.release()).toBe('released');
  });

  test('cuts a client off, and restores it', async () => {
    const [client, other] = [fixture.client(), fixture.client()];
    const lock = await client.acquire('order', { ttl: '3s' });
    const restore = fixture.cutOff(client);
    await fixture.sleep(3_001);
    expect(lock.signal.aborted).toBe(true);
    expect(await other.tryRun('order', () => 1)).toEqual({ ran: true, value: 1 });
    expect(await rejection(client.acquire('other', { wait: 0 }))).toMatchObject({ code: 'LOCK_UNAVAILABLE' });
    restore();
    expect(await client.run('order', () => 'ran')).toBe('ran');
    await fixture.expectNothingLeft();
  });

  test('holds back replies, while commands run', async () => {
    const client = fixture.client();
    await connected(client);
    const deliver = fixture.holdReplies(client);
    const acquiring = timed(async () => client.acquire('order'));
    await fixture.sleep(500);
    expect(await fixture.isFree('order')).toBe(false);
    deliver();
    expect((await acquiring).ms).toBeCloseTo(500);
  });

  test('stops the servers, and starts them again with their data', async () => {
    const client = fixture.client();
    await client.acquire('order');
    const start = fixture.stopServers();
    expect(await rejection(client.isLocked('order'))).toMatchObject({ code: 'LOCK_UNAVAILABLE' });
    start();
    await connected(client);
    expect(await client.isLocked('order')).toBe(true);
  });

  test('breaks connections', async () => {
    const client = fixture.client();
    await connected(client);
    await fixture.redis.config('RESETSTAT');
    fixture.disconnect(client);
    await connected(client);
    expect(await fixture.redis.info('stats')).toBe('total_connections_received:1');
  });

  test('adds the latency to a round trip, and shows commands and keys', async () => {
    const client = fixture.client();
    await connected(client);
    await fixture.redis.config('RESETSTAT');
    const log = await fixture.commandLog();
    fixture.latency = 80;
    const { ms } = await timed(async () => client.acquire('order', { ttl: '1m' }));
    expect(Math.floor(ms)).toBe(80);
    expect(await log.scripts()).toEqual(['acquire']);
    expect([await callsOf(fixture, 'evalsha'), await callsOf(fixture, 'hset')]).toEqual([1, 1]);
    expect([59_959, 59_960]).toContain(await fixture.lease('order'));
    expect(await fixture.redis.del(fixture.redisKey('order'))).toBe(1);
    expect(await fixture.isFree('order')).toBe(true);
    expect(await client.health()).toMatchObject({ status: 'up' });
  });

  test('drives Date.now and AbortSignal.timeout', async () => {
    const [before, signal] = [Date.now(), AbortSignal.timeout(500)];
    await fixture.sleep(499);
    expect(signal.aborted).toBe(false);
    await fixture.sleep(1);
    expect([signal.aborted, Date.now() - before]).toEqual([true, 500]);
  });

  test('ends a busy loop with an error', () => {
    expect(() => {
      while (performance.now() < 100);
    }).toThrow('Use fixture.block()');
  });

  test('replaces a holder', async () => {
    const lock = await fixture.client().acquire('order', { ttl: '3s' });
    const theirs = await fixture.replaceHolder('order');
    await fixture.sleep(1_500);
    expect(lock.signal.reason).toMatchObject({ reason: 'taken' });
    expect(await fixture.redis.hgetall(fixture.redisKey('order'))).toEqual(theirs);
  });

  test.each<[string, () => unknown, string]>([
    ['leaves a timer', () => setInterval(() => undefined, 1_000), 'left open: a timer of 1000 ms'],
    ['sleeps in real time', async () => realSleep(1), 'real timer'],
    ['has a timer that throws', () => setTimeout(() => JSON.parse('{'), 1), 'JSON'],
  ])('fails a test that %s', async (_, mistake, message) => {
    await mistake();
    await expect(fixture.clear()).rejects.toThrow(message);
    fixture.start();
  });
});
