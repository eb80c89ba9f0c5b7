import { Callers, WORK_MS } from '../lib/callers.ts';
import { measure } from '../lib/measure.ts';
import { waitsOf } from '../lib/numbers.ts';
import type { RoundContext, Workload } from './index.ts';
import { waiting } from './takes.ts';

/** Callers who acquire and release again and again, in one process. */
export async function sustain(
  { open, counters, seconds, quick }: RoundContext,
  count: number,
  keyOf: (caller: number, turn: number) => string,
  holdMs = 0,
) {
  const callers = new Callers(await open(), holdMs);
  callers.start(count, keyOf);
  await callers.during(quick ? 200 : 1_000); // the compiler of the engine has to see the code first
  // And the first requests of all callers have to be over: they belong to nothing that is counted.
  for (let left = 30; left > 0 && callers.obtained < count; left--) await callers.during(100);
  const result = await measure(counters, () => callers.record(1_000 * seconds));
  callers.stop();
  return { ...result, ...waitsOf(callers.waits.concat(callers.waiting)), failures: callers.failures };
}

/** @param retryMs longer is better here: who has just released takes the lock again, and the others disturb */
function onOneKey(count: number, retryMs: number, holdMs = 0): Workload {
  return {
    name: `sustained-${count}`,
    title: `${count.toLocaleString('en')} callers of one process on one key, again and again, held ${holdMs} ms`,
    takes: waiting,
    retryMs,
    run: (context) => sustain(context, count, () => 'key', holdMs),
  };
}

export const sustained200 = onOneKey(200, 20, WORK_MS);
export const sustained1000 = onOneKey(1_000, 100);
