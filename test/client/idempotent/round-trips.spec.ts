// The command that stores a result also releases its lock, so its loss or delay leaves two things in doubt.
import { holdLocks } from 'nestjs-redis-lock/core';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { describe, expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock/core';
import { connected } from '../../support/time/connected.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

describe('An idempotent call whose result releases its lock', () => {
  const fixture = VirtualFixture.use();
  const alarms = (): string[] => fixture.warnings.filter((line) => /LOCK_LOST|RESULT_NOT_RECORDED/.test(line));

  async function start(): Promise<LockClient> {
    const client = fixture.client();
    await connected(client);
    await client.idempotent('warm-up', () => 0);
    fixture.latency = 10;
    return client;
  }

  /** Lets the next command run, but breaks the connection before its reply, and keeps it down for a while. */
  function loseReply(client: LockClient, downMs: number): void {
    const restore = fixture.holdReplies(client);
    void fixture.sleep(downMs).then(() => {
      fixture.disconnect(client);
      restore();
    });
  }

  test('succeeds without a warning if the reply is lost, although renewals find no lock', async () => {
    const client = await start();
    const work = (): string => (loseReply(client, 700), 'paid');
    expect(await client.idempotent('pay', work, { ttl: '5s', renew: '100ms' })).toBe('paid');
    expect(await fixture.client().idempotent('pay', () => 'again')).toBe('paid');
    expect(alarms()).toEqual([]);
  });

  test('succeeds if the reply is lost, and the result has expired by the time Redis is back', async () => {
    const client = await start();
    expect(await client.idempotent('click', () => (loseReply(client, 2_500), 7), { keep: '2s' })).toBe(7);
    expect(alarms()).toEqual([]);
  });

  test('resends a result that is lost on its way', async () => {
    const client = await start();
    const work = (): string => {
      const restore = fixture.cutOff(client);
      void fixture.sleep(100).then(() => (fixture.disconnect(client), restore()));
      return 'paid';
    };
    expect(await client.idempotent('pay', work)).toBe('paid');
    expect(await fixture.isFree('pay')).toBe(true);
    expect(await fixture.client().idempotent('pay', () => 'again')).toBe('paid');
  });

  test("reports the loss if both its result and its lock are lost, and keeps the next holder's result", async () => {
    const [client, other] = [await start(), fixture.client()];
    const takeOver = async (restore: () => void): Promise<void> => {
      await fixture.redis.del(fixture.redisKey('pay'));
      await other.idempotent('pay', () => 'other');
      fixture.disconnect(client);
      restore();
    };
    const call = client.idempotent('pay', () => (void takeOver(fixture.cutOff(client)), 'paid'));
    expect(await rejection(call)).toMatchObject({ code: 'LOCK_LOST', result: 'paid' });
    expect(await client.idempotent('pay', () => 'again')).toBe('other');
  });

  test('hands its lease to no local caller while the command may still release it', async () => {
    const client = await start();
    let next: Promise<boolean> | undefined;
    await client.idempotent('pay', () => {
      fixture.delayConnections(client, 1_500);
      next = client.detached(async () => client.run('pay', async (lock) => (await lock.extend()) > 0));
    });
    expect(await next).toBe(true);
    expect(alarms()).toEqual([]);
  });

  test('succeeds if the event loop blocks beyond the lease once the result is sent', async () => {
    const client = await start();
    const work = (): string => (void fixture.sleep(1).then(async () => fixture.block(client, 2_500)), 'paid');
    expect(await client.idempotent('pay', work, { ttl: '1500ms' })).toBe('paid');
    expect(alarms()).toEqual([]);
  });

  test('gives repeats that do not wait their result: many at once, beside a holder, and in a cooldown', async () => {
    const [client, other] = [await start(), fixture.client()];
    const repeat = async (key: string): Promise<unknown[]> => {
      const calls = Array.from({ length: 50 }, async () => client.idempotent(key, () => 'again', { wait: 0 }));
      return [...new Set(await Promise.all(calls))];
    };
    await other.idempotent('pay', () => 'paid');
    expect(await repeat('pay')).toEqual(['paid']);
    expect(await other.run('pay', async () => repeat('pay'))).toEqual(['paid']);
    expect(await client.run('pay', async () => client.detached(async () => repeat('pay')))).toEqual(['paid']);
    await client.idempotent('refund', () => 'refunded', { minHold: '2s' });
    expect([await other.isLocked('refund'), await repeat('refund')]).toEqual([true, ['refunded']]);
  });

  test('leaves its key free for a single attempt while a repeat waits for its reply', async () => {
    const client = await start();
    const beside = async (): Promise<unknown[]> =>
      Promise.all([
        client.idempotent('order', async () => fixture.sleep(100)),
        client.tryRun('order', () => 'shipped'),
      ]);
    expect(await beside()).toEqual([undefined, { ran: false, reason: 'busy' }]);
    expect(await beside()).toEqual([undefined, { ran: true, value: 'shipped' }]);
  });

  test('keeps the place of that attempt before the next repeat and a later caller', async () => {
    const client = await start();
    const pay = async (): Promise<string> => client.idempotent('order', () => 'paid');
    await pay();
    const order: string[] = [];
    await Promise.all([
      pay().then(pay),
      client.run('order', () => order.push('attempt'), { wait: 0 }),
      client.run('order', () => order.push('later')),
    ]);
    expect(order).toEqual(['attempt', 'later']);
  });

  test('refuses that attempt at once if another process holds the key', async () => {
    const client = await start();
    const lock = await fixture.client().acquire('order');
    const paying = client.idempotent('order', () => 'paid');
    expect(await client.tryRun('order', () => 'shipped')).toEqual({ ran: false, reason: 'busy' });
    await lock.release();
    expect(await paying).toBe('paid');
  });

  test('lets that attempt go on if the call before it gives up', async () => {
    const client = await start();
    const abort = new AbortController();
    await client.idempotent('order', () => 'paid');
    const paying = client.idempotent('order', () => 'again', { signal: abort.signal });
    const shipping = client.tryRun('order', () => 'shipped', { ttl: '2s' });
    abort.abort();
    await expect(paying).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    expect(await shipping).toEqual({ ran: true, value: 'shipped' });
  });

  test('retries that attempt after a lost connection', async () => {
    const client = await start();
    await client.idempotent('order', () => 'paid');
    const calls = [client.idempotent('order', () => 'again'), client.tryRun('order', () => 'shipped')];
    setTimeout(fixture.stopServers(), 10);
    expect(await Promise.all(calls)).toEqual(['paid', { ran: true, value: 'shipped' }]);
  });

  test('does not count a repeat as a waiter', async () => {
    const client = await start();
    await client.idempotent('order', () => 'paid');
    const ship = async (): Promise<string> => client.run('order', () => 'shipped', { maxWaiters: 2 });
    const calls = [client.idempotent('order', () => 'again'), ship(), ship()];
    expect(await Promise.all(calls)).toEqual(['paid', 'shipped', 'shipped']);
  });

  test('fails that attempt in an outage, although the call before it goes on waiting', async () => {
    const client = await start();
    const restart = fixture.stopServers();
    const paying = client.idempotent('order', () => 'paid', { wait: '1m' });
    await expect(client.tryRun('order', () => 'shipped')).rejects.toMatchObject({ code: 'LOCK_UNAVAILABLE' });
    restart();
    expect(await paying).toBe('paid');
  });

  test('does not count a fair repeat as a waiter', async () => {
    const client = await start();
    await client.idempotent('order', () => 'paid');
    const options = { fair: true, maxWaiters: 1 };
    const calls = [client.idempotent('order', () => 'again', options), client.run('order', () => 'shipped', options)];
    expect(await Promise.all(calls)).toEqual(['paid', 'shipped']);
  });

  test('gives that attempt the key before a later fair caller', async () => {
    const client = await start();
    await client.idempotent('order', () => 'paid');
    const calls = [
      client.idempotent('order', () => 'again'),
      client.run('order', () => 'shipped', { wait: 0 }),
      client.run('order', () => 'billed', { fair: true }),
    ];
    expect(await Promise.all(calls)).toEqual(['paid', 'shipped', 'billed']);
  });

  test.each([0, '1m'] as const)('fails that attempt within 4 s if the call before it has wait: %s', async (wait) => {
    const client = await start();
    fixture.stopServers();
    const paying = client.idempotent('order', () => 'paid', { wait }).catch(() => undefined);
    const shipping = client.tryRun('order', () => 'shipped').catch((error: unknown) => error);
    expect(await Promise.race([shipping, fixture.sleep(4_000)])).toMatchObject({ code: 'LOCK_UNAVAILABLE' });
    await paying;
  });

  test('waits for another process ahead of later callers, in one place with them', async () => {
    const client = await start();
    const lock = await fixture.client().acquire('order');
    const order: string[] = [];
    const calls = [
      client.idempotent('order', () => order.push('paid')),
      client.run('order', () => order.push('shipped')),
    ];
    await fixture.sleep(100);
    expect((await client.inspect('order')).waiters).toHaveLength(1);
    expect(client.stats().templates.reduce((sum, { waiting }) => sum + waiting, 0)).toBe(2);
    await lock.release();
    await Promise.all(calls);
    expect(order).toEqual(['paid', 'shipped']);
  });

  test('keeps out a local caller that has asked beside it, also if Redis loses the lock', async () => {
    const client = await start();
    const steps: string[] = [];
    const pay = async (): Promise<void> => {
      await fixture.sleep(100);
      await fixture.client().forceRelease('order');
      await fixture.sleep(3_000);
      steps.push('paid');
    };
    await Promise.allSettled([client.idempotent('order', pay), client.run('order', () => steps.push('shipped'))]);
    expect(steps).toEqual(['paid', 'shipped']);
  });

  test('gives parallel repeats their result inside a fair lock on their key', async () => {
    const client = await start();
    const pay = async (): Promise<string> => client.idempotent('order', () => 'paid', { wait: 0 });
    await pay();
    expect(await client.run('order', async () => Promise.all([pay(), pay()]), { fair: true })).toEqual([
      'paid',
      'paid',
    ]);
  });

  test('retries an attempt that comes while a repeat waits for a lost connection', async () => {
    const client = await start();
    await client.idempotent('order', () => 'paid');
    const paying = client.idempotent('order', () => 'again');
    setTimeout(fixture.stopServers(), 60);
    await fixture.sleep(15);
    expect(await Promise.all([paying, client.tryRun('order', () => 'shipped')])).toEqual([
      'paid',
      { ran: true, value: 'shipped' },
    ]);
  });

  test('gives a fair repeat the result that waits for the end of its own transaction', async () => {
    const client = await start();
    const pay = async (result: string): Promise<string> =>
      client.idempotent('order', () => result, { fair: true, reentrant: false });
    expect(await holdLocks(async () => [await pay('paid'), await pay('again')])).toEqual(['paid', 'paid']);
  });

  test.each([{ mode: 'read' }, { permits: 2 }] as const)(
    'gives a repeat its result inside %j on its key',
    async (share) => {
      const client = await start();
      await client.idempotent('order', () => 'paid');
      expect(await client.run('order', async () => client.idempotent('order', () => 'again'), share)).toBe('paid');
    },
  );

  test('is one request to the telemetry, and so is its repeat, which is dropped', async () => {
    const steps: string[] = [];
    const note = (step: string) => () => void steps.push(step);
    const acquired = (): object => (
      steps.push('acquired'),
      { ended: ({ outcome }: { outcome: string }) => steps.push(outcome) }
    );
    const acquiring = (): object => ({ acquired, refused: note('refused'), dropped: note('dropped') });
    const client = fixture.client({ telemetry: { observe: () => ({ acquiring }) } });
    for (let times = 0; times < 2; times++) await client.idempotent('pay', () => 1);
    expect(steps).toEqual(['acquired', 'released', 'dropped']);
  });

  test("ends a repeat's request on the diagnostics channel", async () => {
    const client = await start();
    const ended: unknown[] = [];
    const channel = 'tracing:nestjs-redis-lock:acquire:asyncEnd';
    const note = (message: unknown): void => void ended.push(message);
    subscribe(channel, note);
    for (let times = 0; times < 2; times++) await client.idempotent('pay', () => 1);
    unsubscribe(channel, note);
    expect(ended).toMatchObject([{ path: 'immediate' }, { key: 'pay', dropped: true }]);
  });
});
