import { expect, jest, test } from '@jest/globals';

class RedisMock {
  readonly options = {};
  _initCommands(): void {}
}

jest.unstable_mockModule('ioredis', () => ({ Redis: RedisMock, Cluster: RedisMock }));
const { createLockClient } = await import('nestjs-redis-lock/core');

test('the memory store works in a test that mocks the ioredis module', async () => {
  const locks = createLockClient({ store: 'memory' });
  expect(await locks.run('order', () => 'ran')).toBe('ran');
  await locks.close();
});

test('a client with a connection is refused, with a remedy', () => {
  expect(() => createLockClient({ connection: `${import.meta.dirname}/none.sock` })).toThrow(
    /ioredis-mock.* store: 'memory'/,
  );
});
