import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { cooldownFor } from './task-timing.js';

const TICK = Date.UTC(2026, 0, 1);

describe('The cooldown of a task with a minHold of 1 s', () => {
  beforeEach(() => void jest.useFakeTimers({ now: TICK }));
  afterEach(() => void jest.useRealTimers());

  test.each([
    { when: 'in time, the next tick far away', lateMs: 0, periodMs: 60_000, rest: 1_000 },
    { when: 'in time, the next tick in a second', lateMs: 0, periodMs: 1_000, rest: 500 },
    { when: 'late', lateMs: 300, periodMs: 1_000, rest: 200 },
    { when: 'so late that the next tick is due', lateMs: 990, periodMs: 1_000, rest: 0 },
    { when: 'by a clock that was set back', lateMs: -400, periodMs: 1_000, rest: 500 },
    { when: 'in time, with a rest beyond the period, which leaves out ticks', lateMs: 0, periodMs: 500, rest: 1_000 },
  ])('a run that begins $when → $rest ms', ({ lateMs, periodMs, rest }) => {
    jest.setSystemTime(TICK + lateMs);
    expect(cooldownFor(1_000, { tick: TICK, periodMs })).toBe(rest);
  });
});
