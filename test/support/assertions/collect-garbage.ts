import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { jest } from '@jest/globals';

/** Runs a full garbage collection at once. */
export function gc(): void {
  // V8 optimizes a hot function on another thread, and keeps all that its closure refers to until that's done.
  setFlagsFromString('--allow-natives-syntax');
  runInNewContext('%FinalizeOptimization()');
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
}

/** Runs a full garbage collection, in a spec with fake timers. */
export async function collectGarbage(): Promise<void> {
  // A weak reference that has just been used is kept until the event loop turns.
  await jest.advanceTimersByTimeAsync(0);
  gc();
}
