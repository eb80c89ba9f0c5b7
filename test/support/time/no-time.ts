import { jest } from '@jest/globals';

/** Advances Jest's fake timers until the promise settles, and returns its outcome. */
export async function advanceUntilSettled<T>(promise: Promise<T>): Promise<T> {
  let settled = false;
  const over = (): void => void (settled = true);
  promise.then(over, over);
  while (!settled) await jest.advanceTimersToNextTimerAsync();
  return promise;
}

/** Runs work that waits only for this process's timers, under fake timers so that no real time passes. */
export async function withFakeTimers<T>(work: () => Promise<T>): Promise<T> {
  jest.useFakeTimers();
  try {
    return await advanceUntilSettled(work());
  } finally {
    jest.useRealTimers();
  }
}
