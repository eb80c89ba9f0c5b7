import { time } from './time.js';

/**
 * A timer that first lets Node read what has arrived in the meantime. After a stall of the event loop, timers would
 * otherwise run before the answers waiting in the sockets.
 */
export function setTimeoutAfterIo(callback: () => void, ms: number): NodeJS.Timeout {
  const due = time.now() + ms;
  return time.setTimeout(() => {
    // Only a test's fake clock is on time to the last digit, and there an immediate would come a millisecond late.
    if (time.now() === due) callback();
    else time.setImmediate(callback);
  }, ms);
}

/**
 * Settles like the promise, or rejects with `late()` after `ms`. The promise itself goes on; keep it if you need its
 * late outcome.
 */
export function withTimeout<T>(promise: Promise<T>, ms: number, createError: () => Error): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const timer = setTimeoutAfterIo(() => reject(createError()), ms);
    promise.then(
      (value) => {
        time.clearTimeout(timer);
        resolve(value);
      },
      (error: Error) => {
        time.clearTimeout(timer);
        reject(error);
      },
    );
  });
}
