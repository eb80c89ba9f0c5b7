import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { cooldownFor } from './tick-timing.js';

const TICK = Date.UTC(2026, 0, 1);

describe('The cooldown of a task with a minHold of 1 s', () => {
  beforeEach(() => void jest.useFakeTimers({ now: TICK }));
  afterEach(() => void jest.useRealTimers());

  test.each([
    { when: 'on time, the next tick far away', lateMs: 0, periodMs: 60_000, cooldownMs: 1_000 },
    { when: 'on time, the next tick in a second', lateMs: 0, periodMs: 1_000, cooldownMs: 500 },
    { when: 'late', lateMs: 300, periodMs: 1_000, cooldownMs: 200 },
    { when: 'so late that the next tick is due', lateMs: 990, periodMs: 1_000, cooldownMs: 0 },
    { when: 'after the clock was set back', lateMs: -400, periodMs: 1_000, cooldownMs: 500 },
    {
      when: 'on time, with a minHold beyond the period, which skips ticks',
      lateMs: 0,
      periodMs: 500,
      cooldownMs: 1_000,
    },
  ])('is $cooldownMs ms for a run that begins $when', ({ lateMs, periodMs, cooldownMs }) => {
    jest.setSystemTime(TICK + lateMs);
    expect(cooldownFor(1_000, { tick: TICK, periodMs })).toBe(cooldownMs);
  });
});
