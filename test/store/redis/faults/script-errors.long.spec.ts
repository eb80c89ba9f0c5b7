import { afterEach, expect, jest, test } from '@jest/globals';
import { Redis } from 'ioredis';
import { lookScript } from '../../../../libs/redis-lock/src/store/redis/scripts/key-contents.js';
import { runDoctor } from '../../../cli/support/cli.js';
import { connected } from '../../../support/time/connected.js';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';

type Call = (this: Redis, ...args: unknown[]) => Promise<unknown>;

describeWithRedisServer('An error inside a script', () => {
  const fixture = LockFixture.use();
  afterEach(() => void jest.restoreAllMocks());

  /** From now on, Redis runs this in place of every script but the spared one. */
  function replaceScripts(lua: string, spared?: string): void {
    const clients = Redis.prototype as unknown as { call: Call };
    const { call } = clients;
    jest.spyOn(clients, 'call').mockImplementation(async function (this: Redis, ...args) {
      return call.apply(this, args[0] === 'evalsha' && args[1] !== spared ? ['eval', lua, 0] : args);
    });
  }

  test.each([
    ["return 1 < '2'", 'attempt to compare', lookScript.sha],
    ['return math.max({})', 'bad argument', lookScript.sha],
    ["error('unheard of')", 'unheard of', lookScript.sha],
    ['return {} + 1', 'attempt to perform', undefined],
  ])('such as %s is not treated as a loss, and the lock stays held', async (lua, words, spared) => {
    const client = fixture.client();
    const lock = await client.acquire('order', { ttl: '1m' });
    const permit = await client.semaphore('pool', { permits: 2 }).acquire({ ttl: '1m' });
    replaceScripts(lua, spared);
    const calls = [lock.extend(), permit.extend(), client.isLocked('order'), client.tryAcquire('free'), client.list()];
    for (const error of await Promise.all(calls.map(rejection)))
      expect(error).toMatchObject({ code: 'LOCK_UNAVAILABLE', details: expect.stringContaining(words) });
    jest.restoreAllMocks();
    expect([lock.held, permit.held]).toEqual([true, true]);
    expect([await lock.release(), await permit.release()]).toEqual(['released', 'released']);
  });

  test.each([
    ['CONFIG SET maxmemory 1', 'Redis is out of memory', true],
    ['ACL SETUSER default -hset', 'lacks a permission', false],
    ['ACL SETUSER default -pexpire', 'lacks a permission', false],
  ])('after %s is reported as "%s"', async (command, what, retryable) => {
    const { url } = await fixture.ownRedis();
    const client = fixture.client({ connection: url });
    await connected(client);
    await fixture.userClient({}, url).call(...(command.split(' ') as [string]));
    expect(await rejection(client.tryAcquire('order'))).toMatchObject({
      what: expect.stringContaining(what),
      retryable,
    });
  });

  test('from min-replicas-to-write refuses the lock, or the log says that this version ignores the setting', async () => {
    const { url } = await fixture.ownRedis('--min-replicas-to-write', '1');
    const warnings: string[] = [];
    const client = fixture.client({ connection: url, logger: { warn: (line: string) => warnings.push(line) } });
    const outcome = await client.run('order', () => 'granted', { wait: 0 }).catch(String);
    const isWarned = warnings.some((line) => line.includes('ignores min-replicas-to-write'));
    expect(outcome).toMatch(isWarned ? /^granted$/ : /too few replicas/);
    const { all } = await runDoctor(['--url', url, '--timeout', '15s']);
    expect(all).toContainEqual(expect.stringContaining(`${isWarned ? 'WARN' : 'FAIL'} min-replicas`));
  });

  test('from a missing command is reported as such', async () => {
    const { url } = await fixture.ownRedis('--rename-command', 'HSET', '');
    await expect(fixture.client({ connection: url }).tryAcquire('order')).rejects.toThrow('lacks a command');
  });

  test('from a lock that may not be read is not mistaken for foreign data', async () => {
    const { url } = await fixture.ownRedis();
    const client = fixture.client({ connection: url });
    await client.acquire('order', { ttl: '1m' });
    const admin = fixture.userClient({}, url);
    await admin.acl('SETUSER', 'default', '-hkeys');
    await expect(client.isLocked('order')).rejects.toThrow('lacks a permission');
    await expect(client.list()).rejects.toThrow('lacks a permission');
    await admin.acl('SETUSER', 'default', '+hkeys');
  });

  test('from a demoted master makes the client reconnect, which finds the new master at the same address', async () => {
    const { url } = await fixture.ownRedis();
    const client = fixture.client({ connection: url });
    await connected(client);
    const admin = fixture.userClient({}, url);
    const connections = async (): Promise<number> =>
      Number(/total_connections_received:(\d+)/.exec(await admin.info('stats'))?.[1]);
    const before = await connections();
    await admin.replicaof('127.0.0.1', fixture.server.port);
    const attempt = client.tryRun('order', () => 1);
    await waitFor(async () => (await connections()) > before + 2);
    await admin.replicaof('NO', 'ONE');
    expect(await attempt).toEqual({ ran: true, value: 1 });
  });
});
