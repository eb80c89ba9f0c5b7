import { describe, expect, test } from '@jest/globals';
import { currentFailure, isBehind, ticksToRepeat } from './task-state.js';

const ok = (tick: number) => ({ at: tick, tick, ms: 1, failed: false });
const failed = (tick: number) => ({ at: tick, tick, ms: 1, failed: true });
const running = (tick: number) => ({ at: tick, tick, failed: false });

describe('The state of a task', () => {
  test('is a failure until a later run has succeeded', () => {
    expect(currentFailure({ runs: [running(3), failed(2), ok(1)] })).toEqual(failed(2));
    expect(currentFailure({ runs: [{ ...running(2), abandoned: true }] })).toMatchObject({ tick: 2 });
    expect(currentFailure({ runs: [ok(3), failed(2)] })).toBeUndefined();
  });

  test('is behind until a run succeeds after the missed tick', () => {
    expect(isBehind({ runs: [], missed: { tick: 5 }, lastSuccess: 4 })).toBe(true);
    expect(isBehind({ runs: [], missed: { tick: 5 }, lastSuccess: 6 })).toBe(false);
  });

  test('offers each failed or missed tick once, unless it has been repeated or is running', () => {
    const runs = [running(6), failed(6), ok(5), failed(5), failed(4), failed(4), { at: 3, ms: 1, failed: true }];
    expect(ticksToRepeat({ runs, lastFailure: failed(6), missed: { tick: 7 } })).toEqual([7, 4]);
    expect(ticksToRepeat({ runs: [ok(9)], lastFailure: failed(1) })).toEqual([1]);
  });
});
