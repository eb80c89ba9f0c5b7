import { expect, test } from '@jest/globals';
import { Redis as Redis5 } from 'ioredis5';
import { Redis as Redis6 } from 'ioredis6';
import type { RedisCredentials } from 'nestjs-redis-lock';
import { inspect } from 'node:util';
import { ask } from '../../../testkit/topologies/ask.ts';
import { rotatePassword } from '../../support/servers/acl.js';
import { connected } from '../../support/time/connected.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';

describeWithRedisServer('Credentials', () => {
  const fixture = LockFixture.use();
  const at = (): { host: string; port: number } => ({ host: '127.0.0.1', port: fixture.server.port });
  const idsOf = async (user: string): Promise<string[]> =>
    String(await fixture.redis.client('LIST')).match(new RegExp(`^id=\\d+(?=.* user=${user} )`, 'gm')) ?? [];

  test.each([5, 6])(
    'are renewed before they expire, without breaking the connection of ioredis %d',
    async (version) => {
      for (const user of ['one', 'two']) await rotatePassword([fixture.server], user, user);
      let user = 'one';
      const client = fixture.client({
        connection: new (version === 5 ? (Redis5 as never) : Redis6)({ ...at(), lazyConnect: true }),
        credentials: async () => ({ username: user, password: user, expiresAt: new Date(Date.now() + 900) }),
      });
      const lock = await client.acquire('order');
      const [commands] = await idsOf('one');
      await waitFor(async () => (await idsOf('one')).length === 2);
      user = 'two';
      await waitFor(async () => (await idsOf('two')).length === 2);
      expect(await idsOf('two')).toContain(commands);
      expect(await lock.release()).toBe('released');
      expect(fixture.warnings).toEqual([]);
    },
  );

  test('that Redis refuses are requested at most once a second', async () => {
    const asked: number[] = [];
    const client = fixture.client({
      connection: at(),
      credentials: async () => {
        asked.push(performance.now());
        return { username: 'nobody', password: 'wrong' };
      },
    });
    void client.isLocked('order').catch(() => undefined);
    await waitFor(() => asked.length >= 3);
    const [, second = 0, third = 0] = asked;
    expect(third - second).toBeGreaterThanOrEqual(1_000);
  });

  test.each(['ioredis 5', 'ioredis 6', 'a getter', 'a hidden getter', 'a class'])(
    'pick up a changed password from %s',
    async (kind) => {
      await rotatePassword([fixture.server], 'first');
      const given = { ...at(), username: 'app', password: 'first', lazyConnect: true };
      const own = kind === 'ioredis 6' ? new Redis6(given) : new Redis5(given);
      const getter = Object.defineProperty({ ...given }, 'password', { get: () => own.options.password });
      const hidden = Object.defineProperty({ ...at(), username: 'app' }, 'password', {
        get: () => own.options.password,
      });
      class Config {
        username = 'app';
        host = given.host;
        port = given.port;
        get password() {
          return own.options.password;
        }
      }
      const connection = { 'a getter': getter, 'a hidden getter': hidden, 'a class': new Config() }[kind] ?? own;
      const lock = await fixture.client({ connection }).acquire('order');
      own.options.password = 'second';
      await rotatePassword([fixture.server], 'second');
      await lock.extend();
      expect(await lock.release()).toBe('released');
    },
  );

  test.each<[string, () => Promise<never>]>([
    ['fails', async () => Promise.reject(new Error('down'))],
    ['hangs', async () => deferred<never>().promise],
  ])('that have not expired are reused for a new connection while the credentials function %s', async (_, later) => {
    await rotatePassword([fixture.server], 'first');
    let current = async (): Promise<RedisCredentials> => ({ password: 'first' });
    const client = fixture.client({ connection: { ...at(), username: 'app' }, credentials: async () => current() });
    await connected(client);
    current = later;
    await rotatePassword([fixture.server], 'first');
    expect(await client.tryRun('order', async () => (await idsOf('app')).length > 0)).toEqual({
      ran: true,
      value: true,
    });
  });

  test("are not revealed when the password's getter throws", async () => {
    await rotatePassword([fixture.server], 'first');
    let text = '"first"';
    const get = (): unknown => JSON.parse(text);
    const connection = Object.defineProperty({ ...at(), username: 'app' }, 'password', { get, enumerable: true });
    const client = fixture.client({ connection });
    await connected(client);
    text = 'hunter2';
    // Waiting opens a second connection.
    await fixture.client().acquire('order');
    expect(await rejection(client.acquire('order', { wait: '1s' }))).toMatchObject({ code: 'LOCK_TIMEOUT' });
    await rotatePassword([fixture.server], 'first');
    await waitFor(() => fixture.warnings.join().includes('threw SyntaxError'));
    expect(fixture.warnings.join()).not.toContain('hunter2');
  });

  test('are requested again soon if the last ones have expired', async () => {
    await rotatePassword([fixture.server], 'first');
    let calls = 0;
    const credentials = () => {
      calls++;
      return { username: 'app', password: 'first', expiresAt: Date.now() - 1 };
    };
    await connected(fixture.client({ connection: at(), credentials }));
    const before = calls;
    expect(await waitFor(() => calls > before + 1)).toBe(true);
  });

  test('that Redis refuses at a renewal are reported once, and the connection stays open', async () => {
    await rotatePassword([fixture.server], 'first');
    let calls = 0;
    const client = fixture.client({
      credentials: () => ({ username: 'app', password: calls++ ? 'hunter2' : 'first', expiresAt: Date.now() + 2_000 }),
    });
    await waitFor(() => calls > 3);
    expect(await client.isLocked('order')).toBe(false);
    expect(fixture.warnings).toEqual([expect.stringMatching(/could not be renewed.*WRONGPASS/)]);
  });

  test.each<[string, () => unknown]>([
    ['threw SyntaxError', (): unknown => JSON.parse('hunter2')],
    ['threw SyntaxError', () => Object.defineProperty({}, 'password', { get: (): unknown => JSON.parse('hunter2') })],
    ['must return { password }', () => 'hunter2'],
    ['milliseconds since 1970', () => ({ password: 'hunter2', expiresAt: Date.now() / 1_000 })],
    ['WRONGPASS', () => ({ username: 'app', password: 'hunter2' })],
  ])(
    'that cannot be fetched fail calls with "%s", without revealing a secret, until the function recovers',
    async (reason, wrong) => {
      await rotatePassword([fixture.server], 'first');
      let current = wrong;
      // An outage logs only its first reason, so Redis must reply before the connection counts as silent.
      const commandTimeout = reason === 'WRONGPASS' ? '2s' : 300;
      const client = fixture.client({ commandTimeout, credentials: () => current() as never });
      await waitFor(() => fixture.warnings.join().includes(reason));
      const said = inspect([await rejection(client.inspect('order')), await client.health()], { depth: 9 });
      expect(said).toContain(reason);
      expect(said + fixture.warnings.join()).not.toContain('hunter2');
      current = () => ({ username: 'app', password: 'first' });
      await connected(client);
    },
  );

  test.each(['a server', 'a Cluster', 'a server without AUTH'])(
    'with a fixed password that %s refuses appear in no error',
    async (kind) => {
      const server = await fixture.ownRedis(...(kind.endsWith('AUTH') ? ['--rename-command', 'AUTH', 'other'] : []));
      const url = `redis://app:hunter2@127.0.0.1:${server.port}`;
      const client = fixture.client({
        connection: kind === 'a Cluster' ? { cluster: [url] } : url,
        commandTimeout: '2s',
      });
      await waitFor(() => fixture.warnings.length > 0);
      const said = inspect([await rejection(client.inspect('order')), fixture.warnings], { depth: 9 });
      expect(said).toMatch(/WRONGPASS|unknown command/);
      expect(said).not.toContain('hunter2');
    },
  );

  test('that arrive after the client has closed open no connection', async () => {
    const server = await fixture.ownRedis();
    const late = deferred<RedisCredentials>();
    const client = fixture.client({ connection: server.url, commandTimeout: 300, credentials: () => late.promise });
    expect(String(await rejection(client.tryAcquire('order')))).toContain('has not returned yet');
    await client.close();
    await ask(server, 'CONFIG', 'RESETSTAT');
    late.resolve({ password: 'first' });
    await ask(server, 'PING');
    expect(await ask(server, 'INFO', 'stats')).toContain('total_connections_received:2\r');
  });

  test('that are not a function are refused without being shown', () => {
    expect(() => fixture.client({ credentials: { password: 'hunter2' } as never })).toThrow(
      /^createLockClient: option "credentials" must be a function that returns \{ password \}\.$/,
    );
  });
});
