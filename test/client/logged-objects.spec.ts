import { inspect } from 'node:util';
import { expect, jest, test } from '@jest/globals';
import { currentLock, lockKey } from 'nestjs-redis-lock/core';
import { Leadership } from '../../libs/redis-lock/src/client/election/leadership.js';
import { asyncContext } from '../../libs/redis-lock/src/shared/async-context.js';
import { runInTransaction } from '../../libs/redis-lock/src/transactions/holding/context.js';
import { MemoryFixture } from '../support/fixtures/memory-fixture.js';
import { keptBy } from '../support/fixtures/redis-fixture.js';

const fixture = MemoryFixture.use();

const logsOf = (value: unknown): string[] => [inspect(value), JSON.stringify(value)];

/** Copies the visible fields and keeps the classes, as lodash's `clone` and `cloneDeep` do. */
function copyOf<T>(value: T, depth: number): T {
  if (depth === 0 || typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).map(([name, each]: [string, unknown]) => [name, copyOf(each, depth - 1)]);
  return Object.setPrototypeOf({ ...value, ...Object.fromEntries(fields) }, Reflect.getPrototypeOf(value)) as T;
}

test('a released handle shows as not held, although the lock around it is', async () => {
  const { client } = fixture.client();
  await client.run('a', async (outer) => {
    const { fencingToken } = outer;
    expect(logsOf(await client.run('a', (inner) => inner))).toEqual(logsOf({ key: 'a', fencingToken, held: false }));
    expect(logsOf(outer)).toEqual(logsOf({ key: 'a', fencingToken, held: true }));
    // A spread handle shows its scope.
    expect(logsOf(Reflect.get(outer, 'scope'))).toEqual(logsOf(outer));
  });
});

test('a handle of several keys shows each, and is held only if all are', async () => {
  const { client } = fixture.client();
  const both = await client.acquire(['a', 'b']);
  const [a, b] = [...both.fencingTokens].map(([key, fencingToken]) => ({ key, fencingToken, held: true }));
  expect(logsOf(both)).toEqual(logsOf({ key: 'a, b', locks: [a, b], held: true }));
  await both.run(() => currentLock('b')).release();
  expect(logsOf(both)).toEqual(logsOf({ key: 'a, b', locks: [a, { ...b, held: false }], held: false }));
});

test('a leadership that has ended shows as not held, before its lock is released', async () => {
  const lock = await fixture.heldElsewhere('a');
  const leadership = new Leadership(lock as never);
  leadership.end('resigned');
  expect(logsOf(leadership)).toEqual(logsOf({ key: 'a', fencingToken: lock.fencingToken, held: false }));
});

test('logging an expired handle runs no listener', async () => {
  const lock = await fixture.client().client.acquire('a', { ttl: '10s' });
  const { signal, fencingToken } = lock;
  jest.setSystemTime(Date.now() + 60_000);
  expect(logsOf(lock)).toEqual(logsOf({ key: 'a', fencingToken, held: false }));
  expect([signal.aborted, lock.held, signal.aborted]).toEqual([false, false, true]);
});

test("two clients differ in their JSON, by which Nest's deep-hash tells dynamic modules apart", () => {
  expect(JSON.stringify(fixture.client().client)).not.toBe(JSON.stringify(fixture.client().client));
});

test('a shallow copy of a client works, and a deep copy of a handle has its token', async () => {
  const lock = await copyOf(fixture.client().client, 1).acquire('a');
  expect(copyOf(lock, 3).fencingToken).toBe(lock.fencingToken);
});

test('the search for leftovers sees hidden fields', async () => {
  const { client } = fixture.client();
  await client.acquire('a');
  expect(keptBy(client)).toContainEqual(expect.stringMatching(/^engine\.keeper\.\w+: 1$/));
});

test("the async context, which a logged promise can show, doesn't lead to a transaction", () => {
  const context = runInTransaction({ password: 'made-up' } as never, () => asyncContext.getStore());
  expect(inspect(context, { depth: null })).not.toContain('made-up');
});

test.each<[string, unknown]>([
  ['[Array]', [1, 2]],
  ['[Date]', new Date(0)],
  ['[Object]', Object.create(null)],
  ['[Object] { a, b, c, d, e, f, g, h, … }', { a: 1, b: 1, c: 1, d: 1, e: 1, f: 1, g: 1, h: 1, i: 1 }],
])('an invalid value in a key shows as %s', (shown, value) => {
  expect(() => lockKey`a:${value as never}`).toThrow(`is ${shown}, but`);
});
