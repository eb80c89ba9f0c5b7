import { time } from '../../../libs/redis-lock/src/shared/time.js';

/** A process takes 1 s to start, and ten times as long on a busy machine. */
const TIMEOUT_MS = 30_000;

export interface WaitOptions {
  /** @default 30_000 */
  timeoutMs?: number;
  /** Describes the condition in the timeout error. */
  what?: string;
}

/** Polls until the result is truthy, and returns it. Redis's reply 0 counts as false. */
export async function waitFor<T>(
  condition: () => T | Promise<T>,
  { timeoutMs = TIMEOUT_MS, what = condition.toString() }: WaitOptions = {},
): Promise<NonNullable<Exclude<T, false>>> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const answer = await condition();
    if (answer) return answer as NonNullable<Exclude<T, false>>;
    if (performance.now() > deadline) throw new Error(`Still not so after ${timeoutMs} ms: ${what}`);
    await time.pause(5);
  }
}

/**
 * Polls until a list is empty or the time is up, and returns its last reading for the test to assert on. Another
 * reading could find something new, such as the brief lock under which a task stores its schedule.
 */
export async function leftOf<T>(list: () => Promise<T[]>, { timeoutMs = TIMEOUT_MS, everyMs = 5 } = {}): Promise<T[]> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const left = await list();
    if (left.length === 0 || performance.now() > deadline) return left;
    await time.pause(everyMs);
  }
}

export interface Deferred<T> {
  promise: Promise<T>;
  resolve: (value: T | PromiseLike<T>) => void;
  reject: (reason?: unknown) => void;
}

/** A promise that the test settles itself. */
export function deferred<T = void>(): Deferred<T> {
  let resolve!: Deferred<T>['resolve'];
  let reject!: Deferred<T>['reject'];
  const promise = new Promise<T>((onResolve, onReject) => {
    resolve = onResolve;
    reject = onReject;
  });
  return { promise, resolve, reject };
}
