import { expect, test } from '@jest/globals';
import { LockLostError } from 'nestjs-redis-lock/core';
import { makeLost } from 'nestjs-redis-lock/testing';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis, testWithRedisServer } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { counted } from './counted.js';

describeWithRedis('Idempotent calls that fail or lose their lock', () => {
  const fixture = LockFixture.use();

  test('store nothing if the work throws, rethrow its error, and run again on the next call', async () => {
    const client = fixture.client();
    const failure = new Error('declined');
    const { work, runs } = counted(async (run) => (run < 3 ? Promise.reject(failure) : run));
    for (let times = 0; times < 2; times++) expect(await rejection(client.idempotent('pay', work))).toBe(failure);
    expect(await fixture.redisKeys()).toEqual([`${fixture.prefix}:fence`]);
    expect(await client.idempotent('pay', work)).toBe(3);
    expect(await client.idempotent('pay', work)).toBe(3);
    expect(runs()).toBe(3);
  });

  test.each<[string, () => unknown, (part: never) => unknown]>([
    ['ArrayBuffer', () => new ArrayBuffer(8), (bytes: ArrayBuffer) => new Uint8Array(bytes)],
    ['Blob', () => new Blob(['pdf']), (file: Blob) => file.size],
    ['ReadableStream', () => new Response('pdf').body, (stream: ReadableStream) => stream.getReader()],
    ['Response', () => new Response('pdf'), (response: Response) => response.ok],
    ['Promise', async () => 1, async (receipt: Promise<number>) => receipt],
  ])('give a repeat a result whose %s throws only when it is read', async (_, create, read) => {
    const client = fixture.client();
    const value = { id: 1, part: create() as never };
    expect(await client.idempotent('label', () => value)).toBe(value);
    const { id, part } = await client.idempotent('label', () => ({ ...value, id: 2 }));
    expect(id).toBe(1);
    await expect((async () => read(part))()).rejects.toMatchObject({ code: 'LOCK_ANSWER_NOT_KEPT' });
  });

  testWithRedisServer('count as done if Redis refuses the result as too large', async () => {
    await fixture.redis.config('SET', 'proto-max-bulk-len', '1mb');
    const client = fixture.client({ ttl: '6s' });
    expect(await client.idempotent('export', () => 'x'.repeat(1.1e6), { maxBytes: 2e6 })).toHaveLength(1.1e6);
    expect(await rejection(client.idempotent('export', () => 'again'))).toMatchObject({ reason: 'tooLarge' });
  });

  test('let one waiter run after a failure, and give its result to the others', async () => {
    const client = fixture.client();
    const { work, runs } = counted(async (run) => (run === 1 ? Promise.reject(new Error('declined')) : run));
    const calls = Array.from({ length: 5 }, async () => client.idempotent('pay', work));
    const outcomes = await Promise.allSettled(calls);
    expect(outcomes.filter(({ status }) => status === 'rejected')).toHaveLength(1);
    expect(outcomes.filter((outcome) => outcome.status === 'fulfilled' && outcome.value === 2)).toHaveLength(4);
    expect(runs()).toBe(2);
  });

  test('throw LockLostError with the result, and store nothing, if the lock is lost during the work', async () => {
    const client = fixture.client();
    const work = async (): Promise<string> => {
      await makeLost(client, 'pay');
      return 'lost';
    };
    const error = await rejection(client.idempotent('pay', work));
    expect(error).toBeInstanceOf(LockLostError);
    expect(error).toMatchObject({ result: 'lost', reason: 'taken' });
    expect(await client.idempotent('pay', () => 'again')).toBe('again');
    expect(await client.idempotent('refund', async () => makeLost(client, 'refund'), { onLost: 'warn' })).toBe(
      undefined,
    );
    expect(await client.idempotent('refund', () => 'again')).toBe('again');
  });

  test("do not overwrite a successor's result after an unnoticed loss", async () => {
    const [one, other] = [fixture.client(), fixture.client()];
    const late = one.idempotent('pay', async () => {
      await fixture.redis.del(fixture.redisKey('pay'));
      expect(await other.idempotent('pay', () => 'successor')).toBe('successor');
      return 'late';
    });
    expect(await rejection(late)).toMatchObject({ code: 'LOCK_LOST', result: 'late' });
    expect(await one.idempotent('pay', () => 'third')).toBe('successor');
  });

  test("keep the successor's result if the previous holder finishes first", async () => {
    const [one, other] = [fixture.client(), fixture.client()];
    const [working, leave] = [deferred(), deferred()];
    let successor: Promise<string> | undefined;
    const late = one.idempotent('pay', async () => {
      await fixture.redis.del(fixture.redisKey('pay'));
      successor = other.idempotent('pay', async () => {
        working.resolve();
        await leave.promise;
        return 'successor';
      });
      await working.promise;
      return 'late';
    });
    expect(await rejection(late)).toMatchObject({ code: 'LOCK_LOST' });
    leave.resolve();
    expect(await successor).toBe('successor');
    expect(await one.idempotent('pay', () => 'third')).toBe('successor');
  });

  testWithRedisServer('store the result again if the reply is lost, and run the work only once', async () => {
    const { proxy, client } = await fixture.clientBehindProxy();
    const { work, runs } = counted((run) => {
      proxy.dropAnswer();
      return run;
    });
    expect(await client.idempotent('pay', work)).toBe(1);
    expect(await fixture.client().idempotent('pay', work)).toBe(1);
    expect(runs()).toBe(1);
  });

  testWithRedisServer('store the result once Redis is back, if the lock is still held', async () => {
    const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: '2s' });
    const { work, runs } = counted((run) => {
      proxy.refuse();
      proxy.cut();
      return run;
    });
    const call = client.idempotent('pay', work);
    await waitFor(() => fixture.warnings.some((warning) => /reach/.test(warning)));
    await proxy.accept();
    expect(await call).toBe(1);
    expect(await fixture.client().idempotent('pay', work)).toBe(1);
    expect(runs()).toBe(1);
  });

  testWithRedisServer(
    'throw LockLostError with the result if Redis stays unreachable until the lease expires',
    async () => {
      const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: '1s' });
      const call = client.idempotent('pay', () => (proxy.close(), 'done'), { ttl: '2s' });
      expect(await rejection(call)).toMatchObject({ code: 'LOCK_LOST', reason: 'expired', result: 'done' });
    },
  );

  testWithRedisServer(
    'fail before the work, and free the lock, if the stored result is forbidden or of the wrong type',
    async () => {
      const { prefix } = fixture;
      const username = `limited-${prefix}`;
      const keys = ['fence', '{pay}', '{pay}:queue'].map((name) => `~${prefix}:${name}`);
      await fixture.redis.acl('SETUSER', username, 'on', '>secret', '+@all', 'allchannels', ...keys);
      const { port } = fixture.server;
      const limited = fixture.client({ connection: { host: '127.0.0.1', port, username, password: 'secret' } });
      const { work, runs } = counted(() => 1);
      const error = await rejection(limited.idempotent('pay', work));
      expect(error).toMatchObject({ code: 'LOCK_UNAVAILABLE', message: expect.stringMatching(/lacks a permission/) });
      await fixture.redis.rpush(`${fixture.redisKey('pay')}:answer`, 'of somebody else');
      expect(await rejection(fixture.client().idempotent('pay', work))).toMatchObject({ code: 'LOCK_UNAVAILABLE' });
      expect(runs()).toBe(0);
      expect(await fixture.isFree('pay')).toBe(true);
    },
  );
});
