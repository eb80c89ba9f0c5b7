import { setTimeout as delay } from 'node:timers/promises';
import type { LockUser } from '../competitors/index.ts';
import { WORK_MS } from '../lib/callers.ts';
import { Exclusion } from '../lib/exclusion.ts';
import { measure } from '../lib/measure.ts';
import { waitsOf } from '../lib/numbers.ts';
import type { Workload } from './index.ts';
import { waiting } from './takes.ts';

/** All callers want the same key at once, each of them once. */
async function burst(user: LockUser, key: string, count: number, holdMs: number, cutOffMs: number) {
  const exclusion = new Exclusion(1);
  const started = performance.now();
  const waits: number[] = [];
  let failures = 0;
  let over = false;
  const caller = async () => {
    let release;
    try {
      release = await user.acquire(key);
    } catch {
      failures++;
      return;
    }
    if (!over) waits.push(performance.now() - started);
    exclusion.enter(key, 1);
    // Without a turn of the microtask queue, a second holder could never be seen.
    await (holdMs > 0 ? delay(holdMs) : Promise.resolve());
    exclusion.leave(key, 1);
    await release();
  };
  const all = Promise.all(Array.from({ length: count }, caller));
  const timer = new AbortController();
  const cut = await Promise.race([
    all.then(() => false),
    delay(cutOffMs, true, { signal: timer.signal }).catch(() => false),
  ]);
  timer.abort();
  over = true;
  const ms = performance.now() - started;
  const waiting = Array.from({ length: count - waits.length - failures }, () => ms);
  return { waits, waiting, failures, ms, cut };
}

function burstOf(
  count: number,
  {
    retryMs,
    holdMs = 0,
  }: {
    /** Shorter is better here: nobody comes back. */
    retryMs: number;
    holdMs?: number;
  },
): Workload {
  return {
    name: `burst-${count}`,
    title: `${count.toLocaleString('en')} callers of one process on one key, once each, held ${holdMs} ms`,
    takes: waiting,
    retryMs,
    async run({ open, counters, seconds, cutOffMs }) {
      const user = await open();
      const warm = performance.now() + 300;
      for (let turn = 0; performance.now() < warm; turn++) await burst(user, `warm-up:${turn}`, 50, holdMs, cutOffMs);
      const done: Awaited<ReturnType<typeof burst>>[] = [];
      const result = await measure(counters, async () => {
        const started = performance.now();
        for (let turn = 0; performance.now() - started < 1_000 * seconds && !done.at(-1)?.cut; turn++) {
          done.push(await burst(user, `key:${turn}`, count, holdMs, cutOffMs));
        }
        return { ops: done.reduce((sum, { waits }) => sum + waits.length, 0) };
      });
      // Over all of them: the median burst of few callers is one without a garbage collection, that of many is not.
      const ms = done.reduce((sum, burst) => sum + burst.ms, 0);
      const waits = waitsOf(done.flatMap(({ waits, waiting }) => [...waits, ...waiting]));
      return {
        ...result,
        ...waits,
        opsPerSecond: (1_000 * Number(result.ops)) / ms,
        bursts: done.length,
        cutOff: done.filter(({ cut }) => cut).length,
        failures: done.reduce((sum, { failures }) => sum + failures, 0),
      };
    },
  };
}

export const burst200 = burstOf(200, { retryMs: 5, holdMs: WORK_MS });
export const burst1000 = burstOf(1_000, { retryMs: 10 });
