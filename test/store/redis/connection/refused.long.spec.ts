import { describe, expect, test } from '@jest/globals';
import { createLockClient, LockArgumentError, type RedisConnectionSource } from 'nestjs-redis-lock/core';

describe('An invalid connection', () => {
  const nodeRedis = { options: {}, isOpen: false, connect: () => {}, duplicate: () => {}, sendCommand: () => {} };

  test.each<[string, unknown]>([
    ['a node-redis client', nodeRedis],
    ['an object with the methods of a node-redis client', Object.create(nodeRedis)],
    ['http://', 'http://localhost:6379'],
    ['a host and a port', 'localhost:6379'],
    ['redis:// and nothing', 'redis://'],
    ['an empty string', ''],
    ['a number', 6379],
    ['true', true],
    ['null', null],
    ['a symbol', Symbol('redis')],
    ['a function', () => 'redis://localhost:6379'],
  ])('is refused before anything is opened: %s', (_, connection) => {
    const error = refusal(connection);
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(/option "connection" is .*\. It must be/is);
  });

  test('is refused before anything is opened: a Cluster without nodes', () => {
    expect(refusal({ cluster: [] })).toBeInstanceOf(LockArgumentError);
  });

  test.each([
    ['localhost:6379', 'not a valid Redis URL'],
    ['', 'an empty string'],
  ])('gets an error that explains what is wrong with the text %j', (connection, what) => {
    expect((refusal(connection) as Error).message).toContain(`"connection" is ${what}. It must be a URL (redis://…`);
  });

  test('from node-redis gets an error that says what to pass instead', () => {
    expect((refusal(nodeRedis) as Error).message).toMatch(/is a node-redis client\. .* Pass its URL instead/);
  });

  const mock = { options: {}, _initCommands: () => {}, duplicate: () => {}, defineCommand: () => {} };

  test.each([{ connection: mock }, { connection: mock, watchdog: 'thread' as const }, { nodes: [mock, mock, mock] }])(
    'from ioredis-mock gets an error that recommends the memory store (%#)',
    (options) => expect(() => createLockClient(options)).toThrow(/ioredis-mock cannot hold locks.* store: 'memory'/),
  );

  test.each([mock, nodeRedis])('is ignored with enabled: false (%#)', async (connection) => {
    const locks = createLockClient({ connection, enabled: false, logger: { warn: () => {} } });
    expect(await locks.run('order', () => 'ran')).toBe('ran');
    await locks.close();
  });

  test('does not reveal its password in the error', () => {
    expect((refusal('https://user:secret@localhost:6379') as Error).message).not.toContain('secret');
    expect((refusal('user:secret@localhost:6379') as Error).message).not.toContain('secret');
  });

  function refusal(connection: unknown): unknown {
    try {
      return createLockClient({ connection: connection as RedisConnectionSource });
    } catch (error) {
      return error;
    }
  }
});
