import { describe, expect, test } from '@jest/globals';
import {
  createLockClient,
  LockTimeoutError,
  type LockClient,
  type LockHandle,
  type LockOptions,
} from 'nestjs-redis-lock/core';
import { rejection } from '../../support/assertions/outcomes.js';
import { deferred } from '../../support/time/wait-for.js';

const BRIEFLY = { wait: '50ms' } as const;

describe('A caller that waits for one lock while it holds another', () => {
  /** A client in memory, and another caller that holds `b` and `c`. */
  async function scene(): Promise<{ client: LockClient; held: LockHandle[] }> {
    const client = createLockClient({ store: 'memory', shutdown: { drain: 0 }, logger: { warn: () => {} } });
    return { client, held: [await client.acquire('b'), await client.acquire('c')] };
  }

  /** Returns the error of a caller that times out waiting for `b`. */
  async function timeoutErrorOf(work: (client: LockClient) => Promise<unknown>): Promise<LockTimeoutError> {
    const { client } = await scene();
    try {
      const error = await rejection(work(client));
      expect(error).toBeInstanceOf(LockTimeoutError);
      return error as LockTimeoutError;
    } finally {
      await client.close();
    }
  }

  const TOGETHER = (keys: string): string => `. Take ${keys}: two callers that take them in opposite order deadlock`;

  test('gets an error that names its lock and suggests taking both at once, if the orders are opposite', async () => {
    await using client = createLockClient({ store: 'memory' });
    const both = [deferred(), deferred()];
    const take = async (one: string, other: string, index: 0 | 1): Promise<unknown> =>
      client.run(one, async () => {
        both[index]?.resolve();
        await both[1 - index]?.promise;
        return client.run(other, () => 'never', BRIEFLY);
      });
    const outcomes = await Promise.allSettled([take('a', 'b', 0), take('b', 'a', 1)]);
    const [first] = outcomes.filter(({ status }) => status === 'rejected');
    const { reason } = first as PromiseRejectedResult;
    expect(reason).toBeInstanceOf(LockTimeoutError);
    const { key, holding, details } = reason as LockTimeoutError;
    expect([key, ...holding].sort()).toEqual(['a', 'b']);
    expect(details).toContain(
      `while holding "${holding[0]}"${TOGETHER(`both at once with run(['${holding[0]}', '${key}'], …)`)}`,
    );
  });

  test('gets an error that names the enclosing locks once each, outermost first', async () => {
    const { holding, details } = await timeoutErrorOf(async (client) =>
      client.run('a', async () =>
        client.run(['x', 'a'], async () => client.run('a', async () => client.run('b', () => 1, BRIEFLY))),
      ),
    );
    expect(holding).toEqual(['a', 'x']);
    expect(details).toContain(`while holding "a" and "x"${TOGETHER("all at once with run(['a', 'x', 'b'], …)")}`);
  });

  test('gets a hint to take all keys at once if it waits for several', async () => {
    const { key, holding, details, waitedMs } = await timeoutErrorOf(async (client) =>
      client.run('a', async () => client.run(['d', 'b'], () => 1, BRIEFLY)),
    );
    expect([key, holding]).toEqual(['b', ['a']]);
    expect(details).toContain(`while holding "a"${TOGETHER("all at once with run(['a', 'd', 'b'], …)")}`);
    expect(waitedMs).toBeGreaterThanOrEqual(49);
  });

  test.each<[what: string, work: (client: LockClient) => Promise<unknown>]>([
    [
      'a permit',
      async (client) => client.semaphore('a', { permits: 2 }).run(async () => client.run('b', () => 1, BRIEFLY)),
    ],
    ['an idempotent call', async (client) => client.idempotent('a', async () => client.run('b', () => 1, BRIEFLY))],
    [
      'a scheduled task',
      async (client) => client.guard('a', async () => client.run('b', () => 1, BRIEFLY), { minHold: 0 })(),
    ],
  ])('gets a hint to keep one order if the locks cannot be taken together: %s', async (_, work) => {
    expect((await timeoutErrorOf(work)).details).toMatch(
      /while holding "(scheduler:)?a"\. Always take them in the same order .*: two/,
    );
  });

  test('gets an error that lists the requested key as held if the caller waits for itself', async () => {
    const { holding } = await timeoutErrorOf(async (client) =>
      client.run('x', async () =>
        client.run('a', async () => client.run('a', () => 1, { ...BRIEFLY, reentrant: false })),
      ),
    );
    expect(holding).toEqual(['x', 'a']);
  });

  test.each<[what: string, work: (client: LockClient) => Promise<unknown>]>([
    ['holds nothing', async (client) => client.run('b', () => 1, BRIEFLY)],
    [
      'has already released its other lock',
      async (client) => client.run('a', () => 1).then(async () => client.run('b', () => 1, BRIEFLY)),
    ],
    [
      'waits for a parallel nested call inside its own lock',
      async (client) =>
        client.run('a', async () => {
          const open = deferred();
          await Promise.all([
            client.run('a', async () => open.promise),
            client.run('a', () => 1, BRIEFLY).finally(() => open.resolve()),
          ]);
        }),
    ],
  ])('gets no hint about other locks if it %s', async (_, work) => {
    const { holding, details } = await timeoutErrorOf(work);
    expect(holding).toEqual([]);
    expect(details).toMatch(/1 caller is waiting for it\. Raise "wait"/);
  });
});

describe('A nested call that requests the enclosing lock with reentrant: false', () => {
  const ALREADY_HELD =
    /The caller already holds this lock\. Set "reentrant: true", or do the inner work without a lock\.$/;

  test.each<[what: string, key: string | string[], outer: LockOptions, inner: LockOptions]>([
    ['waits', 'a', {}, BRIEFLY],
    ['waits for several keys', ['b', 'a'], {}, BRIEFLY],
    ['does not wait', 'a', {}, { wait: 0 }],
    ['does not wait, and its own lock is fair', 'a', { fair: true }, { wait: 0 }],
    ['may not queue', 'a', {}, { maxWaiters: 0 }],
  ])('gets an error that says it already holds the lock if it %s', async (_, key, outer, inner) => {
    await using client = createLockClient({ store: 'memory' });
    const within = async (): Promise<unknown> => client.run(key, () => 'never', { ...inner, reentrant: false });
    const error = await rejection(client.run('a', within, outer));
    expect(error).toMatchObject({ key: 'a', message: expect.stringMatching(ALREADY_HELD) });
  });
});
