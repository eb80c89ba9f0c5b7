import { once } from 'node:events';
import type { LockClient, LockEvents, LockHandle } from 'nestjs-redis-lock';

/** Returns the promise's rejection reason, and fails the test if the promise is fulfilled. */
export async function rejection(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    (value) => {
      throw new Error(`Expected a rejection, but it was fulfilled with ${String(value)}`);
    },
    (error: unknown) => error,
  );
}

/** Returns what the function throws, and fails the test if it doesn't throw. */
export function thrownBy(work: () => unknown): unknown {
  try {
    work();
  } catch (error) {
    return error;
  }
  throw new Error('Expected it to throw, but it did not');
}

/** Runs the work and measures its duration. */
export async function timed<T>(work: () => Promise<T>): Promise<{ result: T; ms: number }> {
  const started = performance.now();
  const result = await work();
  return { result, ms: performance.now() - started };
}

/** Waits for a lock's signal to abort, and returns the time and the reason. */
export async function aborted({ signal }: LockHandle): Promise<{ at: number; reason: unknown }> {
  if (!signal.aborted) await once(signal, 'abort');
  return { at: performance.now(), reason: signal.reason as unknown };
}

/** Collects the events of one name. */
export function recordEvents<Name extends keyof LockEvents>(
  client: Pick<LockClient, 'events'>,
  name: Name,
): LockEvents[Name][0][] {
  const seen: LockEvents[Name][0][] = [];
  client.events.on(name, (event: LockEvents[Name][0]) => seen.push(event));
  return seen;
}
