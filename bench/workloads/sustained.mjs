import { Callers, WORK_MS } from '../lib/callers.mjs';
import { measure } from '../lib/measure.mjs';
import { waitsOf } from '../lib/numbers.mjs';
import { waiting } from './takes.mjs';

/**
 * Callers who acquire and release again and again, in one process.
 *
 * @param {import('./index.mjs').RoundContext} context
 * @param {number} count
 * @param {(caller: number, turn: number) => string} keyOf
 * @param {number} [holdMs]
 */
export async function sustain({ open, counters, seconds, quick }, count, keyOf, holdMs = 0) {
  const callers = new Callers(await open(), holdMs);
  callers.start(count, keyOf);
  await callers.during(quick ? 200 : 1_000); // the compiler of the engine has to see the code first
  // And the first requests of all callers have to be over: they belong to nothing that is counted.
  for (let left = 30; left > 0 && callers.obtained < count; left--) await callers.during(100);
  const result = await measure(counters, () => callers.record(1_000 * seconds));
  callers.stop();
  return { ...result, ...waitsOf(callers.waits.concat(callers.waiting)), failures: callers.failures };
}

/**
 * @param {number} count
 * @param {number} retryMs longer is better here: who has just released takes the lock again, and the others disturb
 * @param {number} [holdMs]
 * @returns {import('./index.mjs').Workload}
 */
function onOneKey(count, retryMs, holdMs = 0) {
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
