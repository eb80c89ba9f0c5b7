import { describe, expect, test } from '@jest/globals';
import type { LockClient, LockHealth } from 'nestjs-redis-lock';
import { documentedPermissions, makeUser, refusals } from '../../support/servers/acl.js';
import { connected } from '../../support/time/connected.js';
import { withFrozenClock } from '../../support/time/frozen-clock.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { knownProblems, reasonsOf, untilHealth } from './until-health.js';

const UP = { status: 'up', roundTripMs: expect.any(Number), problems: [], watchdog: 'main' };

describeWithRedisServer('The health of a client of one Redis', () => {
  const fixture = LockFixture.use();

  /** A client whose user has the documented rights, and these. */
  async function withRights(...rights: string[]): Promise<LockClient> {
    await makeUser([fixture.server], fixture.prefix, [...documentedPermissions(fixture.prefix), ...rights]);
    return fixture.client({
      connection: { port: fixture.server.port, username: fixture.prefix, password: 'secret' },
    });
  }

  async function setRights(...rights: string[]): Promise<void> {
    await fixture.redis.call('ACL', 'SETUSER', fixture.prefix, ...rights);
  }

  test('is up as soon as it is connected, under the documented rights, and nothing is stored', async () => {
    const client = await withRights();
    expect(await client.health()).toEqual(UP);
    expect(await client.health()).toEqual(UP);
    expect(knownProblems(client)).toEqual([]);
    expect(await refusals([fixture.server])).toEqual([]);
    expect(await fixture.redisKeys()).toEqual([]);
  });

  test('is down while Redis hangs, and up again afterwards', async () => {
    const client = fixture.client({ commandTimeout: '1s' });
    await connected(client);
    fixture.server.pause();
    const result = await client.health({ timeout: 300 });
    expect(result).toMatchObject({ status: 'down', roundTripMs: undefined, problems: [{ reason: 'unreachable' }] });
    // By then the client knows of the problem without a health check.
    await waitFor(() => reasonsOf({ problems: knownProblems(client) }).includes('unreachable'));
    expect(await client.health()).toMatchObject({ status: 'down' });
    fixture.server.resume();
    await untilHealth(client, 'up');
    expect(knownProblems(client)).toEqual([]);
  });

  test('is down after Redis has died, and reveals no address', async () => {
    const server = await fixture.ownRedis();
    const client = fixture.client({ connection: server.url });
    await connected(client);
    await server.kill();
    const health = await untilHealth(client, 'down');
    expect(reasonsOf(health)).toEqual(['unreachable']);
    expect(JSON.stringify(health)).not.toMatch(/127|\d{4}/);
    await server.restart();
    await untilHealth(client, 'up');
  });

  test('is degraded once a caller had to wait without pub/sub', async () => {
    const client = await withRights('resetchannels');
    const theirs = await fixture.client().acquire('order');
    // The wait must not run out before the client has connected and Redis has replied.
    const { attempt } = await withFrozenClock(async () => {
      const attempt = client.tryAcquire('order', { wait: 100 });
      await untilHealth(client, 'degraded');
      return { attempt };
    });
    expect(await attempt).toBeNull();
    const health = await untilHealth(client, 'degraded');
    expect(reasonsOf(health)).toEqual(['polling']);
    await theirs.release();
  });

  test('is degraded while renewals fail, and up again afterwards', async () => {
    const client = await withRights();
    const lock = await client.acquire('order', { ttl: '12s' });
    await setRights('-hmget');
    await waitFor(() => knownProblems(client).length === 2);
    const health = await untilHealth(client, 'degraded');
    expect(reasonsOf(health)).toEqual(['partly_refusing', 'renewal_overdue']);
    expect(JSON.stringify(health)).not.toContain('order');
    await setRights('+hmget');
    await untilHealth(client, 'up');
    expect(lock.held).toBe(true);
  });

  describe('is down if Redis replies but refuses locks', () => {
    async function problemOf(client: LockClient): Promise<LockHealth['problems']> {
      return (await untilHealth(client, 'down')).problems;
    }

    test('because it is a replica', async () => {
      const replica = await fixture.ownRedis('--replicaof', '127.0.0.1', String(fixture.server.port));
      expect(await problemOf(fixture.client({ connection: replica.url }))).toEqual([
        { reason: 'refusing', message: 'This Redis is a replica; connect to the master.' },
      ]);
    });

    test('because it is out of memory', async () => {
      const full = await fixture.ownRedis('--maxmemory', '1');
      expect(await problemOf(fixture.client({ connection: full.url }))).toEqual([
        { reason: 'refusing', message: 'Redis is out of memory; raise maxmemory.' },
      ]);
    });

    test.each(['zadd', 'time', 'exists', 'set', 'hset', 'pexpire', 'hkeys', 'del'])(
      'because the user may not run %s',
      async (command) => {
        const client = await withRights(`-${command}`);
        const [problem] = await problemOf(client);
        expect(problem).toMatchObject({ reason: 'refusing', message: expect.stringMatching(/lacks a permission/) });
        expect(problem?.message).not.toContain(fixture.prefix);
        expect(await fixture.redisKeys()).toEqual([]);
        await setRights(`+${command}`);
        await untilHealth(client, 'up');
      },
    );

    test.each(['SET', 'LPUSH'])('because %s has replaced the token counter with foreign data', async (command) => {
      await fixture.redis.call(command, fixture.fence, 'text');
      expect(await problemOf(fixture.client())).toMatchObject([{ reason: 'refusing' }]);
      expect(await fixture.redisKeys()).toEqual([fixture.fence]);
    });

    test('because it rejects the password', async () => {
      const locked = await fixture.ownRedis('--requirepass', 'other');
      const client = fixture.client({ connection: `redis://:my-secret@127.0.0.1:${locked.port}` });
      const problems = await problemOf(client);
      expect(problems).toEqual([expect.objectContaining({ reason: 'refusing' })]);
      expect(JSON.stringify(problems)).not.toContain('my-secret');
    });
  });

  test('is degraded while a required replica is missing', async () => {
    const master = await fixture.ownRedis();
    const follow = ['--replicaof', '127.0.0.1', String(master.port), '--repl-diskless-sync-delay', '0'];
    const client = fixture.client({ connection: master.url, replicas: { ack: 1 } });
    const health = await untilHealth(client, 'degraded');
    expect(health.problems).toEqual([
      {
        reason: 'replicas_missing',
        message: '0 of the 1 required replicas are working; restore the others.',
      },
    ]);
    const replica = await fixture.ownRedis(...follow);
    await untilHealth(client, 'up');
    replica.pause();
    await untilHealth(client, 'degraded');
    replica.resume();
    await untilHealth(client, 'up');
    await replica.kill();
    await untilHealth(client, 'degraded');
    expect(reasonsOf({ problems: knownProblems(client) })).toEqual(['replicas_missing']);
  });

  test.each([
    ['-wait', 1, 'This Redis has no WAIT'],
    ['-info', 'quorum', 'This Redis has no INFO'],
  ] as const)('is degraded if a user with %s cannot wait for %s', async (right, ack, message) => {
    await makeUser([fixture.server], fixture.prefix, ['~*', '&*', '+@all', right]);
    const connection = { port: fixture.server.port, username: fixture.prefix, password: 'secret' };
    const { problems } = await untilHealth(fixture.client({ connection, replicas: { ack } }), 'degraded');
    expect(problems).toEqual([{ reason: 'replicas_missing', message: expect.stringContaining(message) }]);
  });

  test('is down once the client drains, and the health check itself closes nothing', async () => {
    const client = fixture.client();
    await client.health();
    expect(await client.run('order', () => 'done')).toBe('done');
    await client.drain();
    const down = {
      status: 'down',
      roundTripMs: undefined,
      problems: [expect.objectContaining({ reason: 'shutdown' })],
      watchdog: 'main',
    };
    expect(await client.health()).toEqual(down);
    await client.close();
    expect(await client.health()).toEqual(down);
  });

  test('rejects invalid options', async () => {
    const client = fixture.client();
    expect(await rejection(client.health({ timeout: 0 }))).toMatchObject({ code: 'LOCK_ARGUMENT' });
    expect(await rejection(client.health({ limit: 5 } as never))).toMatchObject({
      message: 'health: unknown option "limit". Valid options: timeout.',
    });
  });
});
