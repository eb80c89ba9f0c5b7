import { time } from './time.js';

/**
 * A timer that first lets Node read the data that has arrived in the meantime. After a stall of the event loop, timers
 * would otherwise run before the replies in the sockets are read.
 */
export function setTimeoutAfterIo(callback: () => void, ms: number): NodeJS.Timeout {
  const due = time.now() + ms;
  const timer = time.setTimeout(() => {
    // The mock timers of `node:test` would repeat this timer forever once it sets an immediate.
    time.clearTimeout(timer);
    // Only a test's fake clock is exactly on time, and with fake timers an immediate would come a millisecond late.
    if (time.now() === due) callback();
    else time.setImmediate(callback);
  }, ms);
  return timer;
}

/**
 * Settles like the promise, or rejects with `createError()` after `ms`. The promise itself isn't cancelled; keep a
 * reference if you need its late outcome.
 *
 * Each call has its own timer, which keeps the process alive. The commands of every lock use `Deadlines.withTimeout`
 * instead, whose shared timers are cheaper.
 */
export function withTimeout<T>(promise: Promise<T>, ms: number, createError: () => Error): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const timer = setTimeoutAfterIo(() => reject(createError()), ms);
    void promise.then(resolve, reject).finally(() => time.clearTimeout(timer));
  });
}
