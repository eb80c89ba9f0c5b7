import { beforeEach, describe, expect, test } from '@jest/globals';
import { LockUnavailableError } from 'nestjs-redis-lock/core';
import { RedisLockStore } from '../../../libs/redis-lock/src/store/redis/redis.store.js';
import { acquireScript } from '../../../libs/redis-lock/src/store/redis/scripts/acquire.js';
import { inspectScript } from '../../../libs/redis-lock/src/store/redis/scripts/inspect.js';
import { releaseScript } from '../../../libs/redis-lock/src/store/redis/scripts/release.js';
import { renewScript } from '../../../libs/redis-lock/src/store/redis/scripts/renew.js';
import { queueOf } from '../../support/inspecting/queue.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { MINUTE, StoreFixture } from './store-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';

describeWithRedisServer('The Redis store', () => {
  const fixture = StoreFixture.use();

  /** The commands that the server runs during `work`, including those of scripts. None may be in flight before. */
  async function monitored(work: () => Promise<unknown>): Promise<{ command: string[]; source: string }[]> {
    const monitor = await fixture.redis.monitor();
    const seen: { command: string[]; source: string }[] = [];
    monitor.on('monitor', (_time: string, command: string[], source: string) => seen.push({ command, source }));
    try {
      await work();
      await fixture.redis.echo(fixture.prefix);
      await waitFor(() => seen.some(({ command }) => command[1] === fixture.prefix));
      return seen;
    } finally {
      monitor.disconnect();
    }
  }

  describe('permissions', () => {
    const needed = (
      'evalsha eval time hkeys hget hmget hset hdel set del pttl pexpire ' +
      'exists zadd zscore zrem zcard zrange zpopmin'
    ).split(' ');
    /** Without these, no grant can be delivered, and waiters poll. */
    const forGrants = ['publish', 'subscribe', 'pubsub|numsub'];
    let user: string;

    beforeEach(async () => {
      user = `user-${fixture.prefix}`;
      // From here on it is not the one that loads the scripts.
      await fixture.store.inspect('connected');
    });

    /** A user with these commands and no other, on these keys, and a store that connects as this user. */
    async function openAs(commands: readonly string[], keys: readonly string[]): Promise<RedisLockStore> {
      const rights = [
        ...keys.map((key) => `~${key}`),
        `&${fixture.prefix}:*`,
        '-@all',
        ...commands.map((name) => `+${name}`),
      ];
      await fixture.redis.call('ACL', 'SETUSER', user, 'reset', 'on', '>secret', ...rights);
      return fixture.open({ port: fixture.server.port, username: user, password: 'secret' });
    }

    /** Every script, each in all of its ways. */
    async function doEverything(by: RedisLockStore): Promise<void> {
      const first = await fixture.acquire('m#1', { by });
      expect(await fixture.acquire('m#1', { by })).toBe(first);
      expect(await by.acquire({ key: 'k', member: 'm#2', leaseMs: MINUTE, withinMs: 10_000 })).toMatchObject({
        status: 'held',
      });
      expect(await by.inspect('k')).toMatchObject({ status: 'held' });
      expect(await fixture.renew(first, 2 * MINUTE, { by })).toBe('renewed');
      expect(await fixture.release(first + 1, { by })).toBe('lost');
      expect(await fixture.release(first, { by })).toBe('released');
      const next = await fixture.acquire('m#3', { by });
      const queued = { key: 'k', leaseMs: MINUTE, withinMs: 10_000, queue: {} };
      expect(await by.acquire({ ...queued, member: 'm#4' })).toMatchObject({ status: 'held', queued: 1 });
      expect(await by.acquire({ ...queued, member: 'm#4', queue: { unseen: true } })).toMatchObject({ queued: 1 });
      // A grant that nobody has confirmed in time.
      await fixture.redis.hset(fixture.redisKey('k'), '@until', '1');
      expect(await by.acquire({ ...queued, member: 'n#1' })).toMatchObject({ status: 'acquired' });
      await fixture.redis.hset(fixture.redisKey('k'), '@until', String(Date.now() + MINUTE));
      const granted = await by.acquire({ ...queued, member: 'n#1' });
      expect(granted).toMatchObject({ status: 'acquired', granted: true });
      const token = granted.status === 'acquired' ? granted.token : 0;
      expect(await fixture.renew(token, MINUTE, { member: 'n#1', by })).toBe('renewed');
      expect(await fixture.release(token, { member: 'n#1', minHoldMs: MINUTE, by })).toBe('kept');
      expect(next).toBeLessThan(token);
    }

    test('these commands on ~<prefix>:* and &<prefix>:* are enough, with and without INFO and SCRIPT LOAD', async () => {
      await doEverything(await openAs([...needed, ...forGrants, 'info', 'script|load'], [`${fixture.prefix}:*`]));
      expect(await fixture.redis.call('ACL', 'LOG', '1')).toEqual([]);
      await fixture.redis.del(fixture.redisKey('k'));
      await fixture.redis.script('FLUSH');
      await doEverything(await openAs([...needed, 'info'], [`${fixture.prefix}:*`]));
    });

    test.each(needed)('each command is needed: without %s, the caller gets an error', async (missing) => {
      const commands = needed.filter((name) => name !== missing);
      await fixture.redis.script('FLUSH');
      const by = await openAs([...commands, 'info'], [`${fixture.prefix}:*`]);
      const refused = await doEverything(by).catch((error: unknown) => error);
      expect(refused).toBeInstanceOf(LockUnavailableError);
      expect(refused).toMatchObject({ retryable: false });
    });

    test('the error names a missing permission, whether the script or one of its commands is refused', async () => {
      for (const missing of ['evalsha', 'hset']) {
        const commands = needed.filter((name) => name !== missing);
        const by = await openAs([...commands, 'info', 'script|load'], [`${fixture.prefix}:*`]);
        await expect(fixture.acquire('m#1', { by })).rejects.toThrow(/lacks a permission/);
      }
      const by = await openAs([...needed, 'info', 'script|load'], ['other:*']);
      await expect(fixture.acquire('m#1', { by })).rejects.toThrow(/lacks a permission/);
    });

    test('a waiter that could not be notified of a grant keeps a place that expires by itself', async () => {
      const by = await openAs([...needed, 'info', 'script|load'], [`${fixture.prefix}:*`]);
      const one = { permits: 1, limit: 1 };
      for (const [key, share] of [
        ['k', undefined],
        ['shared', one],
      ] as const) {
        const command = { key, share, leaseMs: MINUTE, withinMs: 10_000 };
        await fixture.store.acquire({ ...command, member: 'a#1' });
        await fixture.store.acquire({ ...command, member: 'b#1', queue: { unseen: true } });
        expect(await by.release({ key, share, member: 'a#1', minHoldMs: 0 })).toEqual({ status: 'released' });
        expect(await fixture.redis.zrange(`${fixture.redisKey(key)}:queue`, 0, -1)).toEqual(['b#1!']);
        expect(await fixture.redis.pttl(`${fixture.redisKey(key)}:queue`)).toBeGreaterThan(0);
        expect((await fixture.store.admin.describe(key)).waiters).toMatchObject([{ member: 'b#1', share }]);
        expect(await fixture.redis.exists(fixture.redisKey(key))).toBe(0);
      }
    });

    test('a member that takes the lock because it cannot notify the first waiter leaves the queue', async () => {
      const by = await openAs([...needed, 'info', 'script|load'], [`${fixture.prefix}:*`]);
      for (const member of ['a#1', 'b#1']) await fixture.acquireOrQueue(member);
      await fixture.leave('a#1', { by });
      expect(await fixture.acquireOrQueue('c#1', { by })).toMatchObject({ status: 'acquired' });
      expect(await queueOf(fixture, 'k')).toEqual(['b#1!']);

      const successor = { member: 'c#2', leaseMs: MINUTE };
      const released = await by.release({ key: 'k', member: 'c#1', minHoldMs: 0, successor });
      expect(released.successor).toMatchObject({ status: 'acquired' });
      expect(await queueOf(fixture, 'k')).toEqual(['b#1!']);
    });

    test('a script touches only the keys that it declares', async () => {
      await fixture.store.inspect('connected');
      const commands = await monitored(async () => doEverything(fixture.store));
      const ran = new Set<string>();
      const touched = new Set<string>();
      const notNamed: string[][] = [];
      let keys: string[] = [];
      for (const { command, source } of commands) {
        const [name = '', first = ''] = command;
        if (name.toLowerCase() === 'evalsha') {
          ran.add(first);
          keys = command.slice(3, 3 + Number(command[2]));
        } else if (source === 'lua' && !['time', 'pubsub', 'publish'].includes(name.toLowerCase())) {
          touched.add(first);
          if (!keys.includes(first)) notNamed.push(command);
        }
      }
      expect(notNamed).toEqual([]);
      expect(ran).toEqual(new Set([acquireScript, renewScript, releaseScript, inspectScript].map(({ sha }) => sha)));
      expect(touched).toEqual(new Set([fixture.redisKey('k'), `${fixture.redisKey('k')}:queue`, fixture.fence]));
    });
  });
});
