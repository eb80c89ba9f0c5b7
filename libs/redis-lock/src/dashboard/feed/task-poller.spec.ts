import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { TaskStatus } from '../../shared/task-status.js';
import { TaskPoller } from './task-poller.js';

/** Creates a store with `count` idle tasks, and a poller for it. */
function setUp(count: number, servers = 1) {
  const tasks = new Map<string, Partial<TaskStatus>>(Array.from({ length: count }, (_, n) => [`task-${n}`, {}]));
  const store = { tasks, reads: 0, scans: 0, scanMs: 0, isDown: false, reported: [] as string[] };
  const watch = new TaskPoller({
    control: {
      keepsRecords: true,
      names: async () => {
        store.scans++;
        if (store.isDown) throw new Error('down');
        jest.advanceTimersByTime(store.scanMs);
        return [...tasks.keys()];
      },
      describe: async (names) => {
        store.reads += names.length;
        const known = names.filter((name) => tasks.has(name));
        return known.map((name) => ({ name, runs: [], health: { state: 'ok' }, ...tasks.get(name) }) as TaskStatus);
      },
    },
    reported: () => store.reported,
    servers: () => servers,
  });
  const keepOpen = async (seconds: number): Promise<void> => {
    for (let frame = 0; frame < 2 * seconds; frame++) {
      await watch.refresh();
      jest.advanceTimersByTime(500);
    }
  };
  return { store, watch, keepOpen };
}

describe('TaskPoller', () => {
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());

  test.each([
    [1, { reads: 600, scans: 2 }],
    [2, { reads: 300, scans: 1 }],
  ])('reads 1,000 tasks at once, then splits 10 reads a second among %i servers', async (servers, aMinute) => {
    const { store, watch, keepOpen } = setUp(1_000, servers);
    expect(watch.isLoading).toBe(true);
    await keepOpen(1);
    expect([watch.rows.size, watch.isLoading, store.reads]).toEqual([1_000, false, 1_000]);
    store.reads = store.scans = 0;
    await keepOpen(60);
    expect(store).toMatchObject(aMinute);
  });

  test('scans a large database less often', async () => {
    const { store, keepOpen } = setUp(1);
    store.scanMs = 3_000;
    await keepOpen(290);
    expect(store.scans).toBe(1);
  });

  test('reads a task early when its tick is due', async () => {
    const { store, watch, keepOpen } = setUp(1_000);
    const tick = Date.now() + 3_000;
    store.tasks.set('task-999', { nextTick: tick });
    await keepOpen(1);
    store.tasks.set('task-999', { nextTick: tick + 60_000 });
    await keepOpen(4);
    expect(watch.rows.get('scheduler:task-999')).toMatchObject({ nextTick: tick + 60_000 });
  });

  test('still polls an idle task, however many others are running', async () => {
    const { store, watch, keepOpen } = setUp(1_000);
    for (let n = 0; n < 999; n++) store.tasks.set(`task-${n}`, { runs: [{ at: 1, failed: false, host: 'a', pid: 1 }] });
    await keepOpen(1);
    const pause = { since: 1, until: undefined, by: 'ann' };
    store.tasks.set('task-999', { pause });
    await keepOpen(200);
    expect(watch.rows.get('scheduler:task-999')?.pause).toEqual(pause);
  });

  test('finds a reported task without a scan, and drops one that has expired', async () => {
    const { store, watch, keepOpen } = setUp(1);
    await keepOpen(1);
    store.tasks.clear();
    store.tasks.set('new', {});
    store.reported = ['scheduler:new'];
    await keepOpen(2);
    expect([[...watch.rows.keys()], store.scans]).toEqual([['scheduler:new'], 1]);
  });

  test('reports the error until the store is back', async () => {
    const { store, watch, keepOpen } = setUp(1);
    store.isDown = true;
    await keepOpen(1);
    expect([watch.problem?.message, watch.isLoading]).toEqual(['Error: down', true]);
    store.isDown = false;
    await keepOpen(2);
    expect([watch.problem, watch.rows.size]).toEqual([undefined, 1]);
  });
});
