import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { Test } from '@nestjs/testing';
import { createLockClient, MemoryLockStore, RedisLockModule, type LockClientOptions } from 'nestjs-redis-lock';
import { Logs } from '../nest/support/nest-fixture.js';

const WARNING = /within this process; other nodes are not excluded.*"connection"/;

describe('The warning about the memory store in production', () => {
  const before = process.env['NODE_ENV'];
  let warnings: string[];

  beforeEach(() => {
    warnings = [];
    process.env['NODE_ENV'] = 'production';
  });
  afterEach(() => {
    if (before === undefined) delete process.env['NODE_ENV'];
    else process.env['NODE_ENV'] = before;
  });

  async function use(options: Partial<LockClientOptions>): Promise<string[]> {
    await using locks = createLockClient({ ...options, logger: { warn: (message) => warnings.push(message) } });
    await locks.run('a', () => locks.run('b', () => undefined));
    return warnings;
  }

  test.each<[string, () => LockClientOptions['store']]>([
    ["'memory'", () => 'memory'],
    ['a MemoryLockStore', () => new MemoryLockStore()],
  ])('is logged once, with a remedy, for %s', async (_what, store) => {
    expect(await use({ store: store() })).toEqual([expect.stringMatching(WARNING)]);
  });

  test.each(['test', 'development', undefined])('is not logged if NODE_ENV is %s', async (env) => {
    if (env === undefined) delete process.env['NODE_ENV'];
    else process.env['NODE_ENV'] = env;
    expect(await use({ store: 'memory' })).toEqual([]);
  });

  test('is not logged if locks are disabled, or for a custom store', async () => {
    expect(await use({ enabled: false, store: 'memory' })).toEqual([]);
    const memory = new MemoryLockStore();
    const store = {
      acquire: memory.acquire.bind(memory),
      release: memory.release.bind(memory),
      renew: memory.renew.bind(memory),
      inspect: memory.inspect.bind(memory),
      grants: memory.grants.bind(memory),
      close: memory.close.bind(memory),
    };
    expect(await use({ store })).toEqual([]);
  });

  test("goes to Nest's logger in a Nest application, and names the module", async () => {
    const logs = new Logs();
    const module = await Test.createTestingModule({ imports: [RedisLockModule.forRoot({ store: 'memory' })] })
      .setLogger(logs)
      .compile();
    await module.close();
    expect(logs.of('warn')).toEqual([
      expect.stringMatching(new RegExp(`^\\[MEMORY_STORE_IN_PRODUCTION\\] RedisLockModule: .*${WARNING.source}`)),
    ]);
  });
});
