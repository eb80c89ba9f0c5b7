import { expect, jest, test } from '@jest/globals';
import { createLockClient, MemoryLockStore } from 'nestjs-redis-lock/core';

test('A burst of calls on free keys all run, although their replies are read over many turns after a stall', async () => {
  const store = new MemoryLockStore();
  const acquire = store.acquire.bind(store);
  const unread: (() => void)[] = [];
  jest.spyOn(store, 'acquire').mockImplementation(async (command) => {
    const reply = acquire(command);
    await new Promise<void>((resolve) => unread.push(resolve));
    return reply;
  });
  await using client = createLockClient({ store });
  const keys = Array.from({ length: 100 }, (_, n) => `order:${n}`);
  const outcomes = Promise.allSettled(keys.map(async (key) => client.run(key, () => key, { wait: 100 })));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  // Like a socket, each turn of the event loop delivers only some of the replies.
  while (unread.length > 0) {
    await new Promise((resolve) => setImmediate(resolve));
    for (const deliver of unread.splice(0, 10)) deliver();
  }
  expect(await outcomes).toEqual(keys.map((value) => ({ status: 'fulfilled', value })));
});
