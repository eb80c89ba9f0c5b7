import { PHASE } from './scheduler.ts';

/** @typedef {typeof import('../../../libs/redis-lock/src/shared/time.js').time} Time */

/**
 * Replaces the library's clocks, timers and randomness with simulated ones. Each machine reads its own clock. Returns a
 * function that restores the originals.
 *
 * @param {Time} time the `time` object of the library copy to simulate
 * @param {import('./scheduler.ts').Scheduler} scheduler
 * @param {() => number} random
 */
export function install(time, scheduler, random) {
  const before = Object.getOwnPropertyDescriptors(time);
  const setTimeout = (/** @type {() => void} */ callback, /** @type {number} */ ms = 1) =>
    scheduler.schedule(scheduler.machine, PHASE.timer, scheduler.dueIn(scheduler.machine, ms), callback, ms);
  const clear = (/** @type {import('./scheduler.ts').ScheduledEvent | undefined} */ timer) => void timer?.close();
  const replaced = {
    now: () => scheduler.machine.monotonicAt(scheduler.now),
    wallNow: () => Math.floor(scheduler.machine.wallAt(scheduler.now)),
    setTimeout,
    clearTimeout: clear,
    setInterval: (/** @type {() => void} */ callback, /** @type {number} */ ms) => {
      const timer = setTimeout(() => {
        timer.refresh();
        callback();
      }, ms);
      return timer;
    },
    clearInterval: clear,
    setImmediate: (/** @type {() => void} */ callback) =>
      scheduler.schedule(scheduler.machine, PHASE.immediate, scheduler.now, callback),
    endOfTurn: async () => new Promise((resolve) => time.setImmediate(() => resolve(undefined))),
    /** @param {number} ms @param {unknown} value @param {{ signal?: AbortSignal }} [options] */
    pause: (ms, value, { signal } = {}) =>
      new Promise((resolve, reject) => {
        signal?.throwIfAborted();
        signal?.addEventListener('abort', () => reject(new Error('aborted')), { once: true });
        setTimeout(() => resolve(value), ms);
      }),
    random,
    randomBytes: (/** @type {number} */ size) => Buffer.from(Array.from({ length: size }, () => random() * 256)),
  };
  const descriptors = Object.entries(replaced).map(([name, value]) => [name, { ...before.now, value }]);
  Object.defineProperties(time, Object.fromEntries(descriptors));
  return () => void Object.defineProperties(time, before);
}
