import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { Deadlines } from './deadlines.js';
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
