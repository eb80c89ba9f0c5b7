import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { Deadlines, type Deadline } from './deadlines.js';
import { time } from './time.js';
import { setTimeoutAfterIo } from './timeout.js';

const rejectIn = (ms: number, reject: (error: Error) => void): unknown =>
  setTimeoutAfterIo(() => reject(new Error('a reason')), ms);

describe('Deadlines', () => {
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());

  const record = (): { calls: string[]; call: (name: string) => () => void } => {
    const calls: string[] = [];
    return { calls, call: (name) => () => calls.push(name) };
  };

  test('fire at their own times, in order', () => {
    const deadlines = new Deadlines();
    const { calls, call } = record();
    deadlines.schedule(100, call('a'));
    jest.advanceTimersByTime(60);
    deadlines.schedule(100, call('b'));
    deadlines.schedule(20, call('c'));
    jest.advanceTimersByTime(30);
    expect(calls).toEqual(['c']);
    jest.advanceTimersByTime(20);
    expect(calls).toEqual(['c', 'a']);
    jest.advanceTimersByTime(60);
    expect(calls).toEqual(['c', 'a', 'b']);
  });

  test('never fire once cancelled, even if another deadline cancels them', () => {
    const deadlines = new Deadlines();
    const { calls, call } = record();
    const gone = deadlines.schedule(50, call('gone'));
    deadlines.schedule(50, () => later.cancel());
    const later = deadlines.schedule(50, call('later'));
    deadlines.schedule(50, call('last'));
    gone.cancel();
    jest.advanceTimersByTime(200);
    expect(calls).toEqual(['last']);
  });

  test('share one timer per duration, and that timer stops by itself', () => {
    const deadlines = new Deadlines();
    for (let n = 0; n < 1_000; n++) deadlines.schedule(50, () => undefined).cancel();
    expect(jest.getTimerCount()).toBe(1);
    jest.advanceTimersByTime(100);
    expect(jest.getTimerCount()).toBe(0);
  });

  test('fire when they are added after the timer has ended', () => {
    const deadlines = new Deadlines();
    const { calls, call } = record();
    deadlines.schedule(50, call('a')).cancel();
    jest.advanceTimersByTime(100);
    deadlines.schedule(50, call('b'));
    jest.advanceTimersByTime(60);
    expect(calls).toEqual(['b']);
  });

  test('prefer a rejection that is due at the same time to the timeout error', async () => {
    const reasoned = new Promise((_, reject) => void Promise.resolve().then(() => rejectIn(50, reject)));
    const limited = new Deadlines()
      .withTimeout(reasoned, 50, () => new Error('late'))
      .catch((error: Error) => error.message);
    await jest.advanceTimersByTimeAsync(60);
    expect(await limited).toBe('a reason');
  });

  describe('that are overdue after a stall', () => {
    /** Schedules a deadline for each name, and lets their timer fire 200 ms late. */
    function stalled(names: string[], prepare?: (all: Deadline[]) => void) {
      const deadlines = new Deadlines();
      const { calls, call } = record();
      const immediates: (() => void)[] = [];
      const setImmediate = (callback: () => void): number => immediates.push(callback);
      jest.spyOn(time as { setImmediate: object }, 'setImmediate', 'get').mockReturnValue(setImmediate);
      const all = names.map((name) => deadlines.schedule(50, call(name), time.now() - 200));
      prepare?.(all);
      jest.advanceTimersByTime(50);
      const endRound = (): void => immediates.splice(0).forEach((callback) => callback());
      return { all, calls, endRound };
    }
    afterEach(() => void jest.restoreAllMocks());

    test('wait while each round of I/O answers the oldest, and then fire together', () => {
      const { all, calls, endRound } = stalled(['a', 'b', 'c', 'd']);
      for (const answered of all.slice(0, 2)) {
        answered.cancel();
        endRound();
      }
      expect(calls).toEqual([]);
      endRound();
      expect(calls).toEqual(['c', 'd']);
    });

    test('fire at once for a caller that queues', () => {
      const { calls } = stalled(['queued', 'unanswered'], ([first]) => first?.keepAlive());
      expect(calls).toEqual(['queued']);
    });

    test('go on waiting if the reply to the oldest makes it queue', () => {
      const { all, calls, endRound } = stalled(['busy', 'unanswered']);
      all[0]?.keepAlive();
      endRound();
      expect(calls).toEqual(['busy']);
    });
  });

  test('neither fire nor leave a timer after clear()', () => {
    const deadlines = new Deadlines();
    const { calls, call } = record();
    deadlines.schedule(50, call('a'));
    deadlines.clear();
    expect(jest.getTimerCount()).toBe(0);
    jest.advanceTimersByTime(100);
    expect(calls).toEqual([]);
  });
});
