import { PHASE, type ScheduledEvent, type Scheduler } from './scheduler.ts';

export type Time = typeof import('../../../libs/redis-lock/src/shared/time.js').time;

/**
 * Replaces the library's clocks, timers and randomness with simulated ones. Each machine reads its own clock. Returns a
 * function that restores the originals.
 *
 * @param time the `time` object of the library copy to simulate
 */
export function install(time: Time, scheduler: Scheduler, random: () => number) {
  const before = Object.getOwnPropertyDescriptors(time);
  const setTimeout = (callback: () => void, ms = 1) =>
    scheduler.schedule(scheduler.machine, PHASE.timer, scheduler.dueIn(scheduler.machine, ms), callback, ms);
  const clear = (timer: ScheduledEvent | undefined) => void timer?.close();
  const replaced = {
    now: () => scheduler.machine.monotonicAt(scheduler.now),
    wallNow: () => Math.floor(scheduler.machine.wallAt(scheduler.now)),
    setTimeout,
    clearTimeout: clear,
    setInterval: (callback: () => void, ms: number) => {
      const timer = setTimeout(() => {
        timer.refresh();
        callback();
      }, ms);
      return timer;
    },
    clearInterval: clear,
    setImmediate: (callback: () => void) =>
      scheduler.schedule(scheduler.machine, PHASE.immediate, scheduler.now, callback),
    endOfTurn: async () => new Promise((resolve) => time.setImmediate(() => resolve(undefined))),
    pause: (ms: number, value: unknown, { signal }: { signal?: AbortSignal } = {}) =>
      new Promise((resolve, reject) => {
        signal?.throwIfAborted();
        signal?.addEventListener('abort', () => reject(new Error('aborted')), { once: true });
        setTimeout(() => resolve(value), ms);
      }),
    random,
    randomBytes: (size: number) => Buffer.from(Array.from({ length: size }, () => random() * 256)),
  };
  const descriptors = Object.entries(replaced).map(([name, value]) => [name, { ...before.now, value }]);
  Object.defineProperties(time, Object.fromEntries(descriptors));
  return () => void Object.defineProperties(time, before);
}
