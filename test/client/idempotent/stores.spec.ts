import { describe, expect, test } from '@jest/globals';
import { createLockClient, LockArgumentError, MemoryLockStore } from 'nestjs-redis-lock/core';
import type { LockStore } from 'nestjs-redis-lock/store';
import { rejection } from '../../support/assertions/outcomes.js';
import { counted } from './counted.js';

const quiet = { warn: () => {} };

describe('Idempotent calls on other stores', () => {
  test('run once for two clients of one in-memory store', async () => {
    const store = new MemoryLockStore();
    await using one = createLockClient({ store, logger: quiet });
    await using other = createLockClient({ store, logger: quiet });
    const { work, runs } = counted((run) => run);
    const calls = [one, other, one, other].map(async (client) => client.idempotent('pay', work, { keep: '1h' }));
    expect(await Promise.all(calls)).toEqual([1, 1, 1, 1]);
    expect(runs()).toBe(1);
    await store.close();
  });

  test('are rejected before anything is sent with Redlock, and with a store without "answers"', async () => {
    await using nodes = createLockClient({
      nodes: [1, 2, 3].map((port) => `redis://127.0.0.1:${port}`),
      logger: quiet,
    });
    const sound = new MemoryLockStore();
    const plain: LockStore = new Proxy(sound, {
      get: (target, name) => {
        const value: unknown = name === 'answers' ? undefined : Reflect.get(target, name);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
    await using own = createLockClient({ store: plain, logger: quiet });
    for (const client of [nodes, own]) {
      const { work, runs } = counted(() => 1);
      const error = await rejection(client.idempotent('pay', work));
      expect(error).toBeInstanceOf(LockArgumentError);
      expect((error as Error).message).toMatch(/cannot store results.*Use a single Redis/);
      expect(runs()).toBe(0);
    }
    await sound.close();
  });

  test('always run with enabled: false, and still validate their options', async () => {
    await using client = createLockClient({ enabled: false });
    const { work, runs } = counted((run) => run);
    expect([await client.idempotent('pay', work), await client.idempotent('pay', work)]).toEqual([1, 2]);
    expect(runs()).toBe(2);
    expect(await rejection(client.idempotent('pay', work, { keep: 0 }))).toBeInstanceOf(LockArgumentError);
  });
});
