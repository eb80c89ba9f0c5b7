import { time } from './time.js';

/** A moment on both clocks of this machine. */
export interface Moment {
  readonly monotonic: number;
  readonly wall: number;
}

export function now(): Moment {
  return { monotonic: time.now(), wall: time.wallNow() };
}

/**
 * How many ms have passed since a moment, by the monotonic or the wall clock, whichever has advanced further. On Linux,
 * the monotonic clock stops while a virtual machine is suspended, and the wall clock can be set back.
 */
export function elapsedSince(moment: Moment): number {
  return Math.max(time.now() - moment.monotonic, time.wallNow() - moment.wall);
}

/**
 * Like {@link elapsedSince}, up to a known moment. Reading a clock costs more than most of a lock's work in this
 * process, so synchronous steps read it only once.
 */
export function elapsedUntil(at: Moment, moment: Moment): number {
  return Math.max(at.monotonic - moment.monotonic, at.wall - moment.wall);
}

/** Returns the moment `ms` after another. */
export function laterBy(ms: number, { monotonic, wall }: Moment): Moment {
  return { monotonic: monotonic + ms, wall: wall + ms };
}

/**
 * Returns the moment to count from, for a command that was sent at `from` and finished at `at`. If the wall clock was
 * set back in between, its new time is used. Otherwise, a later jump forward would go unnoticed.
 */
export function beginOf(from: Moment, at: Moment): Moment {
  return at.wall < from.wall ? { monotonic: from.monotonic, wall: at.wall } : from;
}

/** The allowance for drift between this machine's clock and the server's, in ms: 1 % of the lease plus 2 ms. */
export function driftOf(leaseMs: number): number {
  return leaseMs * 0.01 + 2;
}
