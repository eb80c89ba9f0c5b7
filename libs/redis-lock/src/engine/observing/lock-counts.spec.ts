import { describe, expect, test } from '@jest/globals';
import { lockKey } from 'nestjs-redis-lock/core';
import { MemoryFixture } from '../../../../../test/support/fixtures/memory-fixture.js';
import { HotKeys } from './hot-keys.js';
import { LockCounts } from './lock-counts.js';

describe('stats', () => {
  const fixture = MemoryFixture.use();

  test('count by template, and list the current holders and waiters', async () => {
    const { client } = fixture.client();
    const first = await client.acquire(lockKey`order:${7}`);
    await client.acquire(lockKey`order:${8}`);
    const [next] = [fixture.queue(client, 'order:7', [{}, { wait: 200 }])];
    await fixture.pass(300);
    expect(await client.tryAcquire('order:7')).toBeNull();
    const [orders] = client.stats().templates;
    expect(orders).toMatchObject({ template: 'order:<>', held: 2, waiting: 1, acquisitions: 2, timeouts: 1, busy: 1 });
    expect(orders?.oldestWaiterMs).toBeCloseTo(300, 0);
    await first.release();
    await fixture.pass(1);
    expect(next).toHaveLength(1);
    const { templates, hotKeys } = client.stats();
    expect(templates).toHaveLength(1);
    expect(templates[0]).toMatchObject({ held: 2, waiting: 0, oldestWaiterMs: 0, acquisitions: 3, contentions: 3 });
    expect(templates[0]?.waitMs.max).toBeGreaterThan(299);
    expect(hotKeys).toEqual([{ key: 'order:7', waits: 3, waitedMs: expect.closeTo(500, -1) }]);
  });

  test('count lost locks, and leave out the locks of ticks', async () => {
    const { client } = fixture.client();
    await client.acquire('a', { renew: false, ttl: '1s' });
    await fixture.pass(1_100);
    await client.guard('report', () => undefined, { minHold: 0 })();
    expect(client.stats().templates).toMatchObject([
      { template: 'a', acquisitions: 1, held: 0, lost: 1 },
      { template: 'scheduler:report', acquisitions: 1 },
    ]);
  });
});

test('LockCounts uses bounded memory for any number of templates', () => {
  const counts = new LockCounts();
  for (let n = 0; n < 10_000; n++) counts.of(`key ${n}`).acquisitions++;
  const all = new Map(counts.entries());
  expect(all.size).toBe(501);
  expect(all.get('(others)')?.acquisitions).toBe(9_500);
});

test('HotKeys finds the hottest of very many keys', () => {
  const keys = new HotKeys();
  for (let n = 0; n < 20_000; n++) {
    keys.record(`once ${n}`, 1);
    if (n % 20 === 0) keys.record('hot', 100);
  }
  const [hottest, next] = keys.top(2);
  expect(hottest).toEqual({ key: 'hot', waits: 1_000, waitedMs: 100_000 });
  expect(next?.waitedMs).toBeLessThan(200);
});
