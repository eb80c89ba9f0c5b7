// Sends random calls to the scripts on the simulated Redis and to the memory store, and compares the two after each.
import * as fc from 'fast-check';
import { clockFractionOf } from './avoided-differences.js';
import { Callers } from './callers.js';
import { pickFrom, stepsOf, type Kind, type Step } from './steps.js';
import { StorePair } from './store-pair.js';
import type { Call } from './watched-store.js';

export const KINDS: readonly Kind[] = ['plain', 'joined', 'shared'];

/** The property that the stores agree. A failure lists the calls that led to it, with the memory store's numbers. */
export function storesAgree(kind: Kind): fc.Property<[Step[], number]> {
  return fc.property(stepsOf(kind), clockFractionOf(kind), async (steps, clockFractionMs) => {
    const stores = new StorePair(kind, clockFractionMs);
    try {
      await play(steps, new Callers(kind, stores), stores);
      await letEverythingExpire(stores);
    } catch (cause) {
      const lines = stores.log.map((entry) => (typeof entry === 'string' ? entry : JSON.stringify(entry)));
      throw new Error([...lines, (cause as Error).message].join('\n').replaceAll('"', ''), { cause });
    } finally {
      stores.close();
    }
  });
}

async function play(steps: readonly Step[], callers: Callers, stores: StorePair): Promise<void> {
  // Client c starts without an inbox.
  for (const client of ['a', 'b']) await stores.toggleInbox(client);
  for (const step of steps) {
    // The calls are chosen before the sleep, so that they can come too late.
    const calls = callers.callsFor(step);
    const ms = sleepBefore(step, calls, stores);
    if (ms > 0) await stores.sleep(ms);
    if (step.action === 'toggleInbox') await stores.toggleInbox(step.client);
    callers.learn(calls, await stores.send(calls));
  }
}

/** Faults hide at the ends of leases, so many calls come at the end of the one that they use, above all of a grant. */
function sleepBefore(step: Step, [call]: readonly Call[], stores: StorePair): number {
  const { action, wait, pastEndMs } = step;
  const used = stores.lock.holders.find(({ member }) => call?.method === 'join' || member === call?.member);
  const usesGrant = used?.confirmed === false;
  if (wait !== 'untilEnd' && action !== 'expire' && !(usesGrant && wait > 0)) return wait;
  return (used?.remainingMs ?? pickFrom(endsIn(stores), step) ?? 1) + pastEndMs;
}

/** Compares the stores just before and at each remaining end. */
async function letEverythingExpire(stores: StorePair): Promise<void> {
  for (let ends = endsIn(stores); ends.length > 0; ends = endsIn(stores)) {
    await stores.sleep(Math.max(1, Math.min(...ends) - 1));
    await stores.send([]);
  }
  if (stores.keys.length > 0) throw new Error(`These keys never expire: ${JSON.stringify(stores.keys)}`);
}

/** The time left of each lease and each key, in ms. */
function endsIn({ lock, keys }: StorePair): number[] {
  return [...lock.holders, ...keys].map(({ remainingMs }) => remainingMs).filter(Number.isFinite);
}
