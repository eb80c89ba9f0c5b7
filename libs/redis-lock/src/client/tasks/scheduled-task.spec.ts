import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { LockRunner } from '../running/lock-runner.js';
import { ScheduledTask } from './scheduled-task.js';
import type { ScopeHandle } from '../../engine/holding/scope-handle.js';

const TICK = Date.UTC(2026, 0, 1);

/** How long a task with `minHold: '1s'` stays locked if it begins this late. */
async function restAfter(lateMs: number, periodMs: number): Promise<number | undefined> {
  jest.setSystemTime(TICK + lateMs);
  let restMs: number | undefined;
  const locks: Pick<LockRunner, 'acquireTask'> = {
    acquireTask: async (_key, _options, rest) => {
      restMs = rest(1_000);
      return {} as ScopeHandle;
    },
  };
  await new ScheduledTask('report', { minHold: '1s' }, 'report').lock(locks as LockRunner, { tick: TICK, periodMs });
  return restMs;
}

describe('The rest of a scheduled task', () => {
  beforeEach(() => void jest.useFakeTimers({ now: TICK }));
  afterEach(() => void jest.useRealTimers());

  test.each([
    { when: 'in time, the next tick far away', lateMs: 0, periodMs: 60_000, rest: 1_000 },
    { when: 'in time, the next tick in a second', lateMs: 0, periodMs: 1_000, rest: 500 },
    { when: 'late', lateMs: 300, periodMs: 1_000, rest: 200 },
    { when: 'so late that the next tick is due', lateMs: 990, periodMs: 1_000, rest: 0 },
    { when: 'by a clock that was set back', lateMs: -400, periodMs: 1_000, rest: 500 },
    { when: 'in time, with a rest beyond the period, which leaves out ticks', lateMs: 0, periodMs: 500, rest: 1_000 },
  ])('a run that begins $when → $rest ms', async ({ lateMs, periodMs, rest }) => {
    expect(await restAfter(lateMs, periodMs)).toBe(rest);
  });
});
