import { describe, expect, test } from '@jest/globals';
import type { Redis } from 'ioredis';
import { Redis as Redis5 } from 'ioredis5';
import { Redis as Redis6 } from 'ioredis6';
import type { LockClient, LockClientOptions } from 'nestjs-redis-lock';
import type { RedisServer } from '../../../../testkit/servers/index.ts';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { connected } from '../../../support/time/connected.js';
import { knownProblems } from '../../../client/health/until-health.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer, newRedis } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';

const NO_PUB_SUB =
  /^\[PUBSUB_REFUSED\] Redis refuses pub\/sub \(.+\), so waiters fall back to polling.+ Grant SUBSCRIBE, PUBLISH and/;

/** The commands that the library sends besides its scripts, each with the warning that a server without it causes. */
const COMMANDS: Record<string, RegExp | undefined> = {
  INFO: /^\[EVICTION_ENABLED\] This Redis has no INFO \(.+\), so its eviction policy cannot be checked\. Move any cache .+ Then set maxmemory-policy noeviction, on replicas too\./,
  SCRIPT: undefined,
  CLIENT: undefined,
  SELECT: undefined,
  SUBSCRIBE: NO_PUB_SUB,
  PUBLISH: NO_PUB_SUB,
  PUBSUB: undefined,
  WAIT: undefined,
  CLUSTER: undefined,
};

describeWithRedisServer('A server that lacks a command outside the scripts', () => {
  const fixture = LockFixture.use();

  /** A server that does not know these commands. */
  async function without(...commands: string[]): Promise<{ server: RedisServer; redis: Redis }> {
    const server = await fixture.ownRedis(...commands.flatMap((command) => ['--rename-command', command, '']));
    const redis = newRedis(server.url, { enableReadyCheck: false, disableClientInfo: true });
    fixture.closeLater(() => redis.disconnect());
    return { server, redis };
  }

  /** The connection of a user who may not use these commands. */
  async function forbidden(...commands: string[]): Promise<{ username: string; password: string }> {
    const username = `limited-${fixture.prefix}`;
    const rights = commands.map((command) => `-${command.toLowerCase()}`);
    await fixture.redis.acl('SETUSER', username, 'on', '>secret', '~*', '&*', '+@all', ...rights);
    return { username, password: 'secret' };
  }

  /** Checks that holding, waiting, grants and polling work as usual, also after a reconnect. Returns the warnings. */
  async function serves(port: number, redis: Redis, user: object = {}): Promise<string[]> {
    const proxy = await fixture.proxy(port);
    const warnings: string[] = [];
    const client = (own: string[]): LockClient =>
      fixture.client({
        connection: { host: '127.0.0.1', port: proxy.port, ...user },
        logger: { warn: (message) => own.push(message) },
        backoff: { initial: 20, max: 100 },
      });
    const [holder, waiter] = [client([]), client(warnings)];
    for (let connection = 0; connection < 3; connection++) {
      const lock = await holder.acquire('order', { ttl: '1m', wait: '30s' });
      const waiting = waiter.acquire('order', { ttl: '1m', wait: '30s' });
      const comesBack = (): boolean => warnings.some((warning) => NO_PUB_SUB.test(warning));
      await waitFor(async () => (await redis.zcard(`${fixture.redisKey('order')}:queue`)) === 1 || comesBack());
      await lock.extend();
      expect(await lock.release()).toBe('released');
      const next = await waiting;
      expect(next.fencingToken).toBeGreaterThan(lock.fencingToken);
      expect(await next.release()).toBe('released');
      proxy.cut();
      await connected(waiter);
    }
    const left = async (): Promise<string[]> => redis.keys(`${fixture.prefix}*`);
    await waitFor(async () => (await left()).length === 1, { what: 'nothing is left but the fence' });
    return warnings.filter((warning) => !/^\[REDIS_(UNREACHABLE|RECOVERED)\]/.test(warning));
  }

  describe.each(Object.entries(COMMANDS))('%s', (command, says) => {
    const expected = says ? [expect.stringMatching(says)] : [];

    test('still grants locks if the command is renamed, and one warning names any lost feature', async () => {
      const { server, redis } = await without(command);
      expect(await serves(server.port, redis)).toEqual(expected);
    });

    test('still grants locks if the command is forbidden, and one warning names any lost feature', async () => {
      const user = await forbidden(command);
      expect(await serves(fixture.server.port, fixture.redis, user)).toEqual(expected);
    });
  });

  test('still grants locks if all of these commands are missing, and each cause is logged once', async () => {
    const { server, redis } = await without(...Object.keys(COMMANDS));
    expect((await serves(server.port, redis)).sort()).toEqual([
      expect.stringMatching(/^\[EVICTION_ENABLED\] This Redis has no INFO/),
      expect.stringMatching(NO_PUB_SUB),
    ]);
  });

  test.each<[string, (port: number) => LockClientOptions['connection']]>([
    ['a URL', (port) => `redis://127.0.0.1:${port}`],
    ['a client of ioredis 5', (port) => new Redis5({ port, lazyConnect: true, connectionName: 'shop' })],
    ['a client of ioredis 6', (port) => new Redis6({ port, lazyConnect: true, connectionName: 'shop' })],
  ])('behaves the same over %s', async (_, connectionTo) => {
    const { server } = await without(...Object.keys(COMMANDS), 'HELLO');
    const client = fixture.client({ connection: connectionTo(server.port) });
    expect(await client.run('order', () => 'served', { wait: '30s' })).toBe('served');
    expect(fixture.warnings).toEqual([expect.stringMatching(/^\[EVICTION_ENABLED\] This Redis has no INFO/)]);
  });

  /** Both ways to lack a command: another server, or another user. */
  const LACKING: [string, (...commands: string[]) => Promise<object>][] = [
    ['renamed away', async (...commands) => ({ port: (await without(...commands)).server.port })],
    ['forbidden', async (...commands) => ({ port: fixture.server.port, ...(await forbidden(...commands)) })],
  ];

  test.each(LACKING)(
    'with WAIT %s, refuses each lock with "replicas", reports that once, and leaves nothing behind',
    async (_, lacking) => {
      const client = fixture.client({ connection: await lacking('WAIT'), replicas: { ack: 1 } });
      await connected(client);
      for (const wait of [0, 30_000]) {
        expect(await rejection(client.acquire('order', { wait }))).toMatchObject({
          code: 'LOCK_UNAVAILABLE',
          retryable: false,
          message: expect.stringContaining('grant it to this user, or remove "replicas"'),
          details: expect.stringMatching(/: this Redis has no WAIT, which "replicas" needs; .* remove "replicas" \(/),
        });
      }
      expect(await client.run('order', () => 'done', { replicas: false, wait: '30s' })).toBe('done');
      await fixture.expectNothingLeft();
      expect(fixture.warnings).toEqual([
        expect.stringMatching(/^\[COMMAND_REFUSED\] .* no WAIT, .* remove "replicas"/),
      ]);
      expect(knownProblems(client)).toMatchObject([{ reason: 'replicas_missing' }]);
    },
  );

  test.each(LACKING)('with INFO %s, reports that a quorum of replicas cannot be counted', async (_, lacking) => {
    const client = fixture.client({ connection: await lacking('INFO') });
    const says = /no INFO, which is needed to size a quorum; .* set "ack" to a number \(/;
    for (const key of ['order', 'payment']) {
      expect(await rejection(client.acquire(key, { replicas: { ack: 'quorum' } }))).toMatchObject({
        retryable: false,
        details: expect.stringMatching(says),
      });
    }
    expect(fixture.warnings).toEqual([
      expect.stringMatching(/^\[EVICTION_ENABLED\] This Redis has no INFO/),
      expect.stringMatching(says),
    ]);
  });

  test.each(LACKING)(
    'with SELECT %s, refuses locks in another database, and writes none to database 0',
    async (_, lacking) => {
      const client = fixture.client({ connection: { ...(await lacking('SELECT')), db: 5 } });
      // A refused SELECT lasts until an operator acts, so the client logs it once, as soon as it connects.
      await waitFor(() => fixture.warnings.length > 0);
      expect(await rejection(client.acquire('order', { wait: '30s' }))).toMatchObject({
        retryable: false,
        details: expect.stringMatching(
          /: Redis refuses database 5; grant SELECT to this user, or correct the connection's "db"/,
        ),
      });
      expect(fixture.warnings).toEqual([
        expect.stringMatching(/^\[COMMAND_REFUSED\] Redis refuses database 5; grant SELECT .*cannot grant locks/),
      ]);
    },
  );

  test('grants locks in another database once SELECT is granted', async () => {
    const user = await forbidden('SELECT');
    const client = fixture.client({ connection: { port: fixture.server.port, ...user, db: 5 } });
    await waitFor(() => fixture.warnings.length > 0);
    await fixture.redis.acl('SETUSER', user.username, '+select');
    await waitFor(async () => (await client.health()).status === 'up');
    expect(await client.run('order', () => 'served')).toBe('served');
  });

  test('is named in the log, with cause and remedy, if one of five servers refuses the database and another the password', async () => {
    const wantsPassword = await fixture.ownRedis('--requirepass', 'right');
    const others = [await fixture.ownRedis(), await fixture.ownRedis(), await fixture.ownRedis()];
    const nodes = [
      ...others.map(({ url }) => `${url}/5`),
      { port: (await without('SELECT')).server.port, db: 5 },
      { port: wantsPassword.port, db: 5, password: 'wrong' },
    ];
    const client = fixture.client({ connection: undefined, nodes });
    await waitFor(() => fixture.warnings.length >= 2);
    expect(await client.run('order', () => 'served', { wait: '30s' })).toBe('served');
    expect(fixture.warnings.sort()).toEqual([
      expect.stringMatching(
        /^\[COMMAND_REFUSED\] Node 4 of 5: Redis refuses database 5; grant SELECT .*connection's "db"/,
      ),
      expect.stringMatching(
        /^\[REDIS_UNREACHABLE\] Node 5 of 5: Redis is unreachable: WRONGPASS .*password; check the credentials/,
      ),
    ]);
  });

  test('refuses locks in a database that does not exist', async () => {
    const client = fixture.client({ connection: `${fixture.server.url}/99` });
    const refused = rejection(client.acquire('order', { wait: '30s' }));
    expect(await refused).toMatchObject({
      details: expect.stringMatching(/Redis refuses database 99; .*out of range/),
    });
    expect(await fixture.redisKeys()).toEqual([]);
  });
});
