import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { FailoverPause } from '../../store-errors.js';
import { PromotionPause } from './promotion-pause.js';

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

describe('The pause for a promotion', () => {
  test('ends after 2.5 s, and explains a missing connection for one more second', async () => {
    const [pause, onEnded] = [new PromotionPause(), jest.fn()];
    expect(pause.reason).toBeUndefined();
    pause.start(false);
    void pause.ended?.then(onEnded);
    await jest.advanceTimersByTimeAsync(2_499);
    expect([pause.start(false), onEnded.mock.calls.length]).toEqual([false, 0]);
    await jest.advanceTimersByTimeAsync(1_000);
    expect([pause.ended, onEnded.mock.calls.length]).toEqual([undefined, 1]);
    expect(pause.reason).toBeInstanceOf(FailoverPause);
    jest.advanceTimersByTime(1);
    expect(pause.reason).toBeUndefined();
  });

  test('ends with the failover, and leaves no timer', async () => {
    const pause = new PromotionPause();
    pause.start(false);
    const { ended } = pause;
    pause.onFailover();
    await ended;
    expect([pause.ended, jest.getTimerCount()]).toEqual([undefined, 0]);
  });

  test('starts once for a stuck promotion that each new listener reports', () => {
    const pause = new PromotionPause();
    expect(pause.start(true)).toBe(true);
    jest.advanceTimersByTime(600_000);
    expect(pause.start(true)).toBe(false);
  });

  test.each([
    ['fail', false, [0, 10, 70, 130]],
    ['succeed', true, Array.from({ length: 15 }, (_, at) => at * 10)],
  ])('starts once a minute only if promotions keep failing (they %s)', (_, succeeds, seconds) => {
    const pause = new PromotionPause();
    const started: number[] = [];
    for (let second = 0; second < 150; second += 10) {
      if (pause.start(false)) started.push(second);
      if (succeeds) pause.onFailover();
      jest.advanceTimersByTime(10_000);
    }
    expect(started).toEqual(seconds);
  });
});
