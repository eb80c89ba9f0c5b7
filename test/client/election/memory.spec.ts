import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { createLockClient, MemoryLockStore } from 'nestjs-redis-lock';

describe('Leader election in memory', () => {
  afterEach(() => {
    jest.useRealTimers();
  });

  test('lets a leader hold its lock for hours without a warning', async () => {
    jest.useFakeTimers();
    const store = new MemoryLockStore();
    const warnings: string[] = [];
    const logger = { warn: (message: string) => warnings.push(message) };
    const [one, other] = [createLockClient({ store, logger }), createLockClient({ store, logger })];
    let elected = 0;
    const held: unknown[] = [];
    one.events.on('heldLong', (event) => held.push(event));
    const a = one.elect('scheduler', { onElected: () => elected++ });
    await jest.advanceTimersByTimeAsync(10);
    const b = other.elect('scheduler', { onElected: () => elected++ });
    await jest.advanceTimersByTimeAsync(3 * 3_600_000);
    expect([a.isLeader, b.isLeader, elected]).toEqual([true, false, 1]);
    expect([warnings, held]).toEqual([[], []]);
    const stopped = a.stop();
    await jest.advanceTimersByTimeAsync(10);
    await stopped;
    expect([a.isLeader, b.isLeader, elected]).toEqual([false, true, 2]);
    const closed = Promise.all([one.close(), other.close()]);
    await jest.advanceTimersByTimeAsync(10);
    await closed;
  });

  test('warns of a leader whose work continues long after its term', async () => {
    jest.useFakeTimers();
    const warnings: string[] = [];
    const logger = { warn: (message: string) => warnings.push(message) };
    const client = createLockClient({ store: 'memory', logger, shutdown: { drain: 0 } });
    const a = client.elect('scheduler', { onElected: async () => new Promise(() => {}) });
    await jest.advanceTimersByTimeAsync(10);
    void a.resign();
    await jest.advanceTimersByTimeAsync(9_000);
    expect(warnings).toEqual([]);
    await jest.advanceTimersByTimeAsync(2_000);
    expect(warnings).toEqual([expect.stringContaining('Election "scheduler": this node cannot be re-elected until ')]);
    const closed = client.close();
    await jest.advanceTimersByTimeAsync(10);
    await closed;
  });
});
