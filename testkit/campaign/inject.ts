import { setTimeout as sleep } from 'node:timers/promises';
import { planOf } from './plan.ts';

/**
 * Injects one fault. The next fault waits for the returned promise. `pick` and `share` range from 0 to 1; see plan.ts.
 *
 * @typedef {(pick: number, share: number) => Promise<void>} Fault
 */

/**
 * Injects faults one at a time, in an order determined by the seed.
 *
 * @param {Record<string, Fault>} faults
 * @param {object} how
 * @param {number} how.seed
 * @param {import('./plan.ts').Pauses} [how.pauses]
 * @param {() => Promise<void>} [how.ready] awaited before each fault
 * @param {(elapsedMs: number, count: number) => boolean} how.isOver
 * @param {(line: string) => void} how.said
 * @returns {Promise<{ faults: Record<string, number>, ms: number }>} the fault counts by kind, and the elapsed time
 */
export async function inject(faults, { seed, pauses, ready = async () => undefined, isOver, said }) {
  /** @type {Record<string, number>} */
  const injected = {};
  let count = 0;
  const began = performance.now();
  const elapsed = () => performance.now() - began;
  for (const { pauseMs, kind, pick, share } of planOf(seed, Object.keys(faults), pauses)) {
    await sleep(pauseMs);
    await ready();
    if (isOver(elapsed(), count++)) break;
    said(`${(elapsed() / 1000).toFixed(1).padStart(6)} s  ${kind}`);
    injected[kind] = (injected[kind] ?? 0) + 1;
    await faults[kind]?.(pick, share);
  }
  return { faults: injected, ms: elapsed() };
}
