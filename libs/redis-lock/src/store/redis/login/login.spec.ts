import { EventEmitter } from 'node:events';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { Cluster } from 'ioredis';
import { patchSlotsQuery } from '../cluster/cluster-slots-query.js';
import { Login } from './login.js';

describe('A password', () => {
  let login: Login;

  beforeEach(async () => {
    jest.useFakeTimers();
    let calls = 0;
    login = new Login(async () => ({ password: String(++calls) }), { warn: () => undefined });
    await login.fresh();
  });
  afterEach(() => void jest.useRealTimers());

  test.each([
    [500, '1 1 2 2 2 3'],
    [1_200, '1 2 2 3 3 4'],
  ])('that is refused every %d ms is fetched again after one cooldown', async (ms, expected) => {
    const used: unknown[] = [];
    while (used.length < 6) {
      jest.advanceTimersByTime(ms);
      login.onRefused();
      used.push((await login.fresh())?.password);
    }
    expect(used.join(' ')).toBe(expected);
  });

  test.each([
    ['timeout', '1 2 2 2 2 2 3'],
    ['Connection is closed.', '1 1 1 1 1 1 1'],
  ])(
    "is fetched in the background if a Cluster's nodes time out, and at most every 5 s: %s",
    async (message, expected) => {
      const cluster = new EventEmitter();
      patchSlotsQuery(cluster as Cluster, login);
      const used: unknown[] = [];
      while (used.length < 7) {
        cluster.emit('node error', new Error(message));
        used.push((await login.recent())?.password);
        await jest.advanceTimersByTimeAsync(1_000);
      }
      expect(used.join(' ')).toBe(expected);
    },
  );
});
