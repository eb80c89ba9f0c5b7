import { expect, test } from '@jest/globals';
import { createLockClient, type RedisLockModuleConfig } from 'nestjs-redis-lock';
import { thrownBy } from '../support/assertions/outcomes.js';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { describeWithRedis, testWithRedisServer } from '../support/servers/redis.js';

describeWithRedis('Options that are strings from the environment', () => {
  const fixture = LockFixture.use();

  testWithRedisServer('a URL with a query connects, and its typo is logged once', async () => {
    const connection = ` ${fixture.server.url}?tls=false&connectTimeout=5000&pasword=x\r`;
    expect(await fixture.client({ connection }).run('order', () => 'ran')).toBe('ran');
    expect(fixture.warnings.filter((text) => text.includes('"pasword"'))).toHaveLength(1);
  });

  testWithRedisServer('db: NaN is rejected, unless locks are off', async () => {
    const connection = { host: '127.0.0.1', port: fixture.server.port, db: NaN };
    expect(() => fixture.client({ connection })).toThrow('"db" must be a whole number');
    expect(await fixture.client({ connection, enabled: 'false' as never }).run('order', () => 'ran')).toBe('ran');
  });

  test('durations, counts and booleans are parsed', async () => {
    const locks = fixture.client({
      ttl: '10m ',
      wait: 'Infinity',
      maxWaiters: '0',
      reentrant: 'False\r',
      renew: 'true',
      replicas: 'off',
    } as never);
    await locks.run('order', async (lock) => {
      expect(lock.remaining).toBeGreaterThan(300_000);
      await expect(locks.run('order', () => 1)).rejects.toMatchObject({ code: 'LOCK_BUSY' });
    });
    const seats = locks.semaphore('seats', { permits: '5' as never });
    expect(await seats.run(async () => seats.inspect(), { take: '2' as never })).toMatchObject({
      permits: 5,
      available: 3,
    });
  });

  test.each(['30', '30 ', '30.000'])('ttl %p gets the same warning as the number 30', (ttl) => {
    fixture.client({ ttl: ttl as never });
    expect(fixture.warnings).toEqual([expect.stringContaining("write '30s'")]);
  });

  test.each<[string, object]>([
    ['connection', { connection: undefined }],
    ['connection', { connection: '' }],
    ['connection', { connection: 'undefined' }],
    ['connection', { connection: '${REDIS_URL}' }],
    ['connection', { connection: 'redis://:secret@undefined:undefined' }],
    ['nodes[1]', { nodes: ['redis://127.0.0.1:1', undefined, ''] }],
    ['prefix', { store: 'memory', prefix: '' }],
    ['ttl', { store: 'memory', ttl: NaN }],
    ['wait', { store: 'memory', wait: 'undefineds' }],
    ['enabled', { store: 'memory', enabled: '' }],
    ['watchdog', { store: 'memory', watchdog: '' }],
  ])('the error about %s suggests an unset variable: %p', (name, options) => {
    const { message } = thrownBy(() => createLockClient(options)) as Error;
    expect(message).toContain(`ption "${name}"`);
    expect(message).toMatch(/variable is probably not set\.$/);
    expect(message).not.toContain('secret');
  });

  test.each<[string, object]>([
    ['store', { store: 'redis://:secret@127.0.0.1:1' }],
    ['store', { store: { host: '127.0.0.1', port: 1, password: 'secret' } }],
    ['nodes', { nodes: 'redis://:secret@127.0.0.1:1,redis://:secret@127.0.0.1:2,redis://:secret@127.0.0.1:3' }],
    ['nodes', { nodes: { host: '127.0.0.1', port: 1, password: 'secret' } }],
    ['prefix', { store: 'memory', prefix: 'redis://:secret@127.0.0.1:1' }],
    ['ttl', { store: 'memory', ttl: 'redis://:secret@127.0.0.1:1' }],
  ])('the error about a connection in %s omits the password: %p', (name, options) => {
    const { message } = thrownBy(() => createLockClient(options)) as Error;
    expect(message).toContain(`option "${name}" must be`);
    expect(message).not.toContain('secret');
  });

  test('the error about a missing object suggests no variable', () => {
    const { message } = thrownBy(() => createLockClient({ store: 'memory', logger: null as never })) as Error;
    expect(message).toBe('createLockClient: option "logger" must be an object with warn (got null).');
  });

  test.each([{}, { store: 'memory', prefix: 'a b' }, { store: 'memory', ttl: 'soon' }])(
    "the error about %p doesn't suggest an unset variable",
    (options) => {
      expect((thrownBy(() => createLockClient(options as never)) as Error).message).not.toContain('variable');
    },
  );

  testWithRedisServer('the types and the client accept every value as a string', async () => {
    const env: Record<string, string | undefined> = { PORT: String(fixture.server.port), TIME: '1m', NO: 'false' };
    const options: RedisLockModuleConfig = {
      connection: { host: '127.0.0.1', port: env['PORT'], db: env['UNSET'], tls: env['NO'] },
      ttl: env['TIME'],
      fair: env['NO'],
      replicas: env['NO'],
      maxWaiters: env['PORT'],
      watchdog: 'main\r',
      shutdown: { drain: env['TIME'] },
      backoff: { initial: env['UNSET'], max: env['TIME'] },
    };
    await using locks = createLockClient(options);
    expect(await locks.run('order', (lock) => lock.remaining)).toBeGreaterThan(30_000);
  });

  test.each([
    ['enabled', ''],
    ['fair', 'maybe'],
    ['maxWaiters', ' '],
    ['maxWaiters', '1.000'],
  ])('%s: %p is rejected with an error that names the option', (name, value) => {
    expect(() => fixture.client({ [name]: value })).toThrow(`option "${name}"`);
  });
});
