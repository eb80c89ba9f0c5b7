import { setTimeout as sleep } from 'node:timers/promises';
import { planOf, type Pauses } from './plan.ts';

/**
 * Injects one fault. The next fault waits for the returned promise. `pick` and `share` range from 0 to 1; see plan.ts.
 */
export type Fault = (pick: number, share: number) => Promise<void>;

/**
 * Injects faults one at a time, in an order determined by the seed.
 *
 * @returns the fault counts by kind, and the elapsed time
 */
export async function inject(
  faults: Record<string, Fault>,
  {
    seed,
    pauses,
    ready = async () => undefined,
    isOver,
    said,
  }: {
    seed: number;
    pauses?: Pauses;
    /** Awaited before each fault. */
    ready?: () => Promise<void>;
    isOver: (elapsedMs: number, count: number) => boolean;
    said: (line: string) => void;
  },
): Promise<{ faults: Record<string, number>; ms: number }> {
  const injected: Record<string, number> = {};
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
