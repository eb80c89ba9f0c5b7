import { PerformanceObserver } from 'node:perf_hooks';
import { setImmediate } from 'node:timers/promises';
import v8 from 'node:v8';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { gc } from '../../../../../test/support/assertions/collect-garbage.js';
import { createLockClient } from '../../create-lock-client.js';
import { MemoryLockStore } from '../../store/memory/memory.store.js';
import { runAsEvent } from '../holding/scope-context.js';
import { BacklogLimit } from './backlog-limit.js';

const MB = 2 ** 20;

afterEach(() => void jest.restoreAllMocks());

describe('The limit of a backlog, with 1,000 MB for the old generation', () => {
  const state = { size: 0, isFailing: false, heapMb: 0, buffersMb: 0 };
  let limit: BacklogLimit;
  let measured = 0;

  function start(heapMb: number, buffersMb = 0): void {
    Object.assign(state, { size: 0, isFailing: false, heapMb, buffersMb });
    jest.spyOn(v8, 'getHeapStatistics').mockImplementation(() => {
      measured++;
      const usage = { used_heap_size: state.heapMb * MB, external_memory: state.buffersMb * MB };
      return { ...usage, heap_size_limit: 1_192 * MB } as v8.HeapInfo;
    });
    limit = new BacklogLimit(state, () => state.isFailing);
  }
  afterEach(() => limit.close());

  async function isReachedAfterCollection(changes: Partial<typeof state>): Promise<boolean> {
    Object.assign(state, changes);
    gc();
    for (const before = measured; measured === before;) await setImmediate();
    return limit.isReached;
  }

  test.each([
    ['an empty heap', 0, 0, 'heapMb', 600],
    ['a cache', 400, 0, 'heapMb', 200],
    ['a heap that seems full', 800, 0, 'heapMb', 149],
    ['many Buffers', 0, 4_000, 'heapMb', 600],
    ['payloads in Buffers', 0, 500, 'buffersMb', 1_192],
  ] as const)('with %s (%d MB, and %d MB outside), lets %s grow by %d', async (_, heapMb, buffersMb, part, mb) => {
    start(heapMb, buffersMb);
    const before = state[part];
    expect(await isReachedAfterCollection({ size: 10_000, isFailing: true, [part]: before + mb })).toBe(false);
    expect(await isReachedAfterCollection({ [part]: before + mb + 1 })).toBe(true);
  });

  test('allows a call for every 64 kB of the limit in a full heap, also after earlier outages have filled it', async () => {
    start(0);
    expect(await isReachedAfterCollection({ size: 1e6, heapMb: 700 })).toBe(false);
    expect(await isReachedAfterCollection({ size: 1_192 * 16 - 1, isFailing: true })).toBe(false);
    state.size++;
    expect(limit.isReached).toBe(true);
  });

  test('keeps counting Buffers while a cache shrinks', async () => {
    start(500);
    expect(await isReachedAfterCollection({ size: 10_000, isFailing: true, heapMb: 400, buffersMb: 1_000 })).toBe(
      false,
    );
    expect(await isReachedAfterCollection({ heapMb: 300, buffersMb: 1_200 })).toBe(true);
  });

  test('ends with the outage, and starts anew with the next backlog', async () => {
    start(0);
    expect(await isReachedAfterCollection({ size: 1_000, isFailing: true, heapMb: 720 })).toBe(true);
    const isReachedWith = (changes: Partial<typeof state>): boolean => Object.assign(state, changes) && limit.isReached;
    const next = [{ size: 833 }, { size: 834 }, { isFailing: false }, { size: 0 }, { size: 5_000, isFailing: true }];
    expect(next.map(isReachedWith)).toEqual([false, true, false, false, false]);
  });
});

test('A client observes collections from its first event until it closes, and never with the memory store', async () => {
  const [observe, disconnect] = (['observe', 'disconnect'] as const).map((name) =>
    jest.spyOn(PerformanceObserver.prototype, name),
  );
  const counts = [];
  for (const store of ['memory', Object.assign(new MemoryLockStore(), { neverFails: undefined })] as const) {
    const locks = createLockClient({ store });
    await locks.run('order', () => undefined);
    counts.push(observe?.mock.calls.length);
    await runAsEvent(async () => locks.run('order', () => undefined));
    await locks.close();
    counts.push(observe?.mock.calls.length, disconnect?.mock.calls.length);
  }
  expect(counts).toEqual([0, 0, 0, 0, 1, 1]);
});
