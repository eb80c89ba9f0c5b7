import { describe, expect, test } from '@jest/globals';
import { LockUnavailableError } from 'nestjs-redis-lock/core';
import { acquireScript } from '../../../libs/redis-lock/src/store/redis/scripts/acquire.js';
import { inspectScript } from '../../../libs/redis-lock/src/store/redis/scripts/inspect.js';
import { releaseScript } from '../../../libs/redis-lock/src/store/redis/scripts/release.js';
import { renewScript } from '../../../libs/redis-lock/src/store/redis/scripts/renew.js';
import { shareRenewScript } from '../../../libs/redis-lock/src/store/redis/scripts/shares/renew.js';
import { startRedis } from '../../../testkit/servers/index.ts';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { MINUTE, StoreFixture } from './store-fixture.js';

describeWithRedisServer('The Redis store', () => {
  const fixture = StoreFixture.use();

  describe('scripts', () => {
    test('keep working after SCRIPT FLUSH', async () => {
      const token = await fixture.acquire();
      await fixture.redis.script('FLUSH');
      expect(await fixture.renew(token, 2 * MINUTE)).toBe('renewed');
      await fixture.redis.script('FLUSH');
      expect(await fixture.store.inspect('k')).toMatchObject({ status: 'held', holder: 'm#1', token });
      await fixture.redis.script('FLUSH');
      expect(await fixture.release(token)).toBe('released');
      await fixture.redis.script('FLUSH');
      expect(await fixture.acquire('m#2')).toBeGreaterThan(token);
    });

    test('renew and release held locks although the memory is full', async () => {
      const share = { permits: 1, limit: 2 };
      const permit = { key: 's', member: 'm#2', share, leaseMs: MINUTE };
      const token = await fixture.acquire();
      const reply = await fixture.store.acquire({ ...permit, withinMs: MINUTE });
      await fixture.redis.config('SET', 'maxmemory', '1');
      try {
        await expect(fixture.acquire('m#3', { key: 'other' })).rejects.toBeInstanceOf(LockUnavailableError);
        expect(await fixture.renew(token, 2 * MINUTE)).toBe('renewed');
        const [renewed] = fixture.store.renew([{ ...permit, token: reply.token, leaseMs: 2 * MINUTE }]);
        expect(await renewed).toMatchObject({ status: 'renewed', remainingMs: 2 * MINUTE });
        expect(await fixture.release(token)).toBe('released');
      } finally {
        await fixture.redis.config('SET', 'maxmemory', '0');
      }
    });

    test.each([
      ['a plain lock', renewScript, undefined],
      ['a permit', shareRenewScript, { permits: 1, limit: 1 }],
    ])('write an unchanged lease of %s only if replicas are to acknowledge it', async (_, { lua }, share) => {
      const { token } = await fixture.acquireOrQueue('m#1', { share });
      const args = [fixture.redisKey('k'), `m#1/${token}`, ...(share ? [share.permits] : []), 1_000];
      const writes = async () => Number(/changes_since_last_save:(\d+)/.exec(await fixture.redis.info())?.[1]);
      const before = await writes();
      await fixture.redis.eval(lua, 1, ...args);
      expect(await writes()).toBe(before);
      await fixture.redis.eval(lua, 1, ...args, 'write');
      expect(await writes()).toBeGreaterThan(before);
    });

    test('replace a trace although the memory is full', async () => {
      await fixture.store.keepTrace({ key: 'k', text: 'first', keepMs: MINUTE });
      await fixture.redis.config('SET', 'maxmemory', '1');
      fixture.closeLater(async () => fixture.redis.config('SET', 'maxmemory', '0'));
      await fixture.store.keepTrace({ key: 'k', text: 'second', keepMs: MINUTE });
      expect(await fixture.store.readTrace('k')).toBe('second');
    });

    test('never use tostring, which would round large numbers', async () => {
      for (const { lua } of [acquireScript, renewScript, releaseScript, inspectScript])
        expect(lua).not.toContain('tostring');
    });

    test("an acquire past its deadline does nothing, and returns the server's time", async () => {
      const [seconds, micros] = await fixture.redis.time();
      const notAfter = Number(seconds) * 1e6 + Number(micros) - 1;
      const reply = (await fixture.redis.eval(
        acquireScript.lua,
        2,
        fixture.redisKey('k'),
        fixture.fence,
        'm#1',
        MINUTE,
        notAfter,
      )) as unknown[];
      expect(reply).toEqual(['late', expect.stringMatching(/^\d{16}$/)]);
      expect(Number(reply[1])).toBeGreaterThan(notAfter);
      expect(await fixture.redisKeys()).toEqual([]);
    });

    test('an acquire that reaches the server too late is refused, and takes no lock', async () => {
      await fixture.store.inspect('k');
      // The server takes the command at once and carries it out a second later.
      await fixture.redis.client('PAUSE', 1_000, 'ALL');
      const late = fixture.store.acquire({ key: 'k', member: 'm#1', leaseMs: MINUTE, withinMs: 50 });
      await expect(late).rejects.toBeInstanceOf(LockUnavailableError);
      await expect(late).rejects.toMatchObject({ retryable: true, mayHaveRun: false });
      expect(await fixture.redisKeys()).toEqual([]);
    });

    test('an acquire that the server runs slowly, but before its deadline, is not refused', async () => {
      await fixture.store.inspect('k');
      await fixture.redis.client('PAUSE', 500, 'ALL');
      const slow = fixture.store.acquire({ key: 'k', member: 'm#1', leaseMs: MINUTE, withinMs: 30_000 });
      expect(await slow).toMatchObject({ status: 'acquired' });
    });
  });

  describe('an eviction policy', () => {
    async function warningsAt(...args: string[]): Promise<string[]> {
      await using full = await startRedis({ args });
      const asked = fixture.open(full.url);
      // These replies arrive after the one that reports the policy.
      await asked.inspect('k');
      await asked.inspect('k');
      const seen = [...fixture.warnings];
      await asked.close();
      return seen;
    }

    test('that evicts locks causes a warning', async () => {
      expect(await warningsAt('--maxmemory', '50mb', '--maxmemory-policy', 'allkeys-lru')).toEqual([
        expect.stringMatching(/maxmemory-policy allkeys-lru.*Move any cache.*noeviction/),
      ]);
    });

    test('that evicts keys with an expiry causes a warning, since locks have one', async () => {
      expect(await warningsAt('--maxmemory', '50mb', '--maxmemory-policy', 'volatile-ttl')).toHaveLength(1);
    });

    test('that evicts nothing causes no warning', async () => {
      expect(await warningsAt('--maxmemory', '50mb', '--maxmemory-policy', 'noeviction')).toEqual([]);
      expect(await warningsAt('--maxmemory', '0', '--maxmemory-policy', 'allkeys-lru')).toEqual([]);
    });
  });
});
