// Uses the memory store under the mock timers of `node:test`, as the manual describes.
import assert from 'node:assert';
import { test } from 'node:test';
import { createLockClient } from 'nestjs-redis-lock/core';

const { setImmediate: realSetImmediate } = globalThis;
const turn = () => new Promise((resolve) => realSetImmediate(resolve));

await test('a tick that ends exactly at a timer of the library returns', async (t) => {
  t.mock.timers.enable();
  await using locks = createLockClient({ store: 'memory' });
  await locks.run('report:7', () => {});
  t.mock.timers.tick(1_000);
});

await test('a wait times out if performance.now() is mocked too', async (t) => {
  t.mock.timers.enable();
  t.mock.method(performance, 'now', () => Date.now());
  await using locks = createLockClient({ store: 'memory' });
  const held = await locks.acquire('report:7');
  const refused = assert.rejects(locks.acquire('report:7'), { code: 'LOCK_TIMEOUT' });
  for (let second = 0; second < 6; second++) {
    await turn();
    t.mock.timers.tick(1_000);
  }
  await refused;
  await held.release();
});
