import { expect, test } from '@jest/globals';
import { createLockClient, type LockClient } from 'nestjs-redis-lock';

const work = (): void => {};

test.each<[string, (locks: LockClient) => Promise<unknown>]>([
  ['wait: 5', async (locks) => locks.run('a', work, { wait: 5 })],
  ['minHold: 60', async (locks) => locks.tryRun('a', work, { minHold: 60 })],
  ['maxHold: 900', async (locks) => locks.semaphore('a', { permits: 2 }).run(work, { maxHold: 900 })],
  ['keep: 3600', async (locks) => locks.idempotent('a', work, { keep: 3_600 })],
  ['keep: 30', async (locks) => locks.fence('a', 1, { keep: 30 })],
  ['keep: 20', async (locks) => locks.run('a', (lock) => lock.serialize({ keep: 20 }))],
  ['timeout: 3', async (locks) => locks.health({ timeout: 3 })],
  ['maxHold: 600', async (locks) => locks.elect('a', { maxHold: 600, onElected: work }).stop()],
])('%s gets a warning that seconds were probably meant', async (text, call) => {
  await using locks = createLockClient({ store: 'memory', warnings: 'throw', logger: { warn: work } });
  await expect(call(locks)).rejects.toThrow(new RegExp(`${text} means .* If you meant seconds`));
});

test('60 gets no warning for an option that is usually a few ms', async () => {
  const warned: unknown[] = [];
  const logger = { warn: (message: unknown): void => void warned.push(message) };
  await createLockClient({ store: 'memory', logger, nodeTimeout: 60, backoff: { initial: 60 } }).close();
  expect(warned).toEqual([]);
});

test("a client's options get the same warning", () => {
  const options = { store: 'memory', warnings: 'throw', logger: { warn: work }, shutdown: { drain: 10 } } as const;
  expect(() => createLockClient(options)).toThrow("shutdown.drain: 10 means 10 ms. If you meant seconds, write '10s'");
});
