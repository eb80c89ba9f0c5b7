import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { CronJob } from 'cron';
import { Redis } from 'ioredis';
import { currentTask, type LockClient } from 'nestjs-redis-lock/core';
import { AsyncLocalStorage } from 'node:async_hooks';
import { connected } from '../support/time/connected.js';
import { dailyTask } from '../support/workloads/daily-task.js';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { describeWithRedis, testWithRedisServer } from '../support/servers/redis.js';
import { deferred, waitFor } from '../support/time/wait-for.js';

/** The application's own context, like a tracer's or a tenant's. */
const request = new AsyncLocalStorage<string>();

describeWithRedis("The application's async context", () => {
  const fixture = LockFixture.use();
  /** The library's commands, each with the request that a tracer would file it under. */
  let sent: { text: string; by: string | undefined }[] = [];
  const sendersOf = (part: string): unknown[] => sent.filter(({ text }) => text.includes(part)).map(({ by }) => by);
  const key = (name: string): string => fixture.redisKey(name);
  const untilSent = async (part: string, times = 1): Promise<unknown> => waitFor(() => sendersOf(part).length >= times);
  const sentInRequests = (): unknown[] => sent.filter(({ by }) => by);

  beforeEach(() => {
    sent = [];
    const send = Reflect.get(Redis.prototype, 'sendCommand');
    jest.spyOn(Redis.prototype, 'sendCommand').mockImplementation(function (this: Redis, command, stream) {
      if (this !== fixture.redis)
        sent.push({ text: [command.name, ...command.args].join(' '), by: request.getStore() });
      return send.call(this, command, stream);
    });
  });
  afterEach(() => void jest.restoreAllMocks());

  /** A client that was created in a request, and has loaded its scripts. */
  async function client(): Promise<LockClient> {
    const locks = request.run('creator', () => fixture.client());
    await connected(locks);
    await locks.run('first', () => undefined);
    return locks;
  }

  testWithRedisServer(
    'does not reach the connections of a client that a request has created, nor their reconnects',
    async () => {
      await client();
      const handshakes = sendersOf('info').length;
      await fixture.redis.call('client', 'kill', 'type', 'normal');
      await untilSent('info', handshakes + 1);
      expect(sentInRequests()).toEqual([]);
    },
  );

  test("stays with a caller's own acquire and release, also while another command is in flight", async () => {
    const locks = await client();
    await Promise.all(['a', 'b'].map(async (name) => request.run(name, async () => locks.acquire(name))));
    await request.run('c', async () => locks.run('c', () => undefined));
    expect([sendersOf(key('a')), sendersOf(key('c'))]).toEqual([['a'], ['c', 'c']]);
    expect(sendersOf(key('b'))).toEqual(['b']);
  });

  test('does not reach a batch of several callers', async () => {
    const locks = await client();
    await Promise.all(['a', 'b', 'c'].map(async (name) => request.run(name, async () => locks.acquire(name))));
    expect(sendersOf(key('c')).at(-1)).toBeUndefined();
    expect(sendersOf(key('c'))).toEqual(sendersOf(key('b')));
  });

  test('does not reach renewals, the subscription or the report of a loss', async () => {
    const locks = await client();
    await request.run('earlier', async () => locks.run('a', () => undefined, { ttl: '2s', renew: 20 }));
    const lock = await request.run('holder', async () => locks.acquire('b', { ttl: '2s', renew: 50 }));
    const lost = deferred<string | undefined>();
    lock.signal.addEventListener('abort', () => lost.resolve(request.getStore()));
    sent = [];
    await Promise.all([untilSent(key('b'), 2), untilSent('subscribe')]);
    await fixture.replaceHolder('b');
    expect(await lost.promise).toBeUndefined();
    expect(sentInRequests()).toEqual([]);
  });

  test("does not reach a waiter's polls, but is restored for the waiter's work", async () => {
    const [locks, other] = [await client(), await client()];
    await other.acquire('a', { ttl: '1m', renew: false });
    sent = [];
    const waiting = request.run('waiter', async () => locks.run('a', () => request.getStore()));
    await untilSent('subscribe');
    // The lease ends without a release, so only a poll finds the key free.
    await fixture.redis.del(key('a'));
    expect(await waiting).toBe('waiter');
    expect(sendersOf('subscribe')).toContain(undefined);
    expect(sendersOf('subscribe')).not.toContain('waiter');
    expect(sendersOf(key('a')).at(0)).toBe('waiter');
    expect(sendersOf(key('a')).at(-2)).toBeUndefined();
  });

  test("does not reach the next caller's attempt", async () => {
    const locks = await client();
    const first = await locks.acquire('a');
    // Another lease length rules out a hand-over.
    const next = request.run('next', async () => locks.acquire('a', { ttl: '1m' }));
    await request.run('first', async () => first.release());
    await next;
    expect(sendersOf(key('a')).filter((by) => by === 'first')).toHaveLength(1);
  });

  testWithRedisServer('does not reach the retries of a release', async () => {
    const { proxy, client: locks } = await fixture.clientBehindProxy({ commandTimeout: '2s' });
    await locks.run('first', () => undefined);
    const lock = await locks.acquire('a');
    sent = [];
    proxy.hold('commands');
    await request.run('holder', async () => lock.release());
    await untilSent(key('a'), 2);
    proxy.release('commands');
    expect(sendersOf(key('a')).slice(0, 2)).toEqual(['holder', undefined]);
  });

  test("does not reach a leader's hooks or its signal", async () => {
    const locks = await client();
    const seen: Record<string, unknown> = {};
    const election = request.run('candidate', () =>
      locks.elect('a', {
        onElected: ({ signal }) => {
          seen['elected'] = request.getStore();
          signal.addEventListener('abort', () => (seen['aborted'] = request.getStore()));
        },
        onRevoked: () => (seen['revoked'] = request.getStore()),
      }),
    );
    await waitFor(() => election.isLeader);
    await request.run('operator', async () => election.stop());
    expect(seen).toStrictEqual({ elected: undefined, aborted: undefined, revoked: undefined });
    expect(sentInRequests()).toEqual([]);
  });

  test('does not reach the retry of a task that a request has resumed', async () => {
    const locks = await client();
    const seen: unknown[] = [];
    const work = async (): Promise<void> => {
      if (currentTask().attempt === 1) await locks.pauseTask('bill');
      if (seen.push(request.getStore()) === 1) throw new Error('Declined');
    };
    const onTick = locks.guard('bill', work, { attempts: 2, job: () => job });
    const cronTime = `${(new Date().getSeconds() + 2) % 60} * * * * *`;
    const job: CronJob = CronJob.from({ cronTime, onTick, start: true, errorHandler: () => undefined });
    fixture.closeLater(async () => job.stop());
    await waitFor(() => seen.length === 1);
    await request.run('operator', async () => locks.resumeTask('bill'));
    await waitFor(() => seen.length === 2);
    expect(seen).toEqual([undefined, undefined]);
  });

  test('stays with detached work and a local runTask, but does not reach a run for another node', async () => {
    const [locks, other] = [await client(), await client()];
    const seen: unknown[] = [];
    request.run('registrar', () => (dailyTask(fixture, locks, 'report').work = () => seen.push(request.getStore())));
    await waitFor(async () => (await fixture.redis.pubsub('CHANNELS', `${fixture.prefix}*task*`)).length > 0, {
      what: 'the node takes requests',
    });
    await request.run('caller', async () => {
      await locks.run('a', () => locks.detached(() => seen.push(request.getStore())));
      await locks.runTask('report');
      await other.runTask('report');
    });
    expect(seen).toEqual(['caller', 'caller', undefined]);
  });
});
