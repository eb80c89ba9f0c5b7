import { randomOf } from '../../campaign/plan.ts';
import { planOf, type Fault, type Plan, type Topology } from '../plan.ts';

export interface MixedPlan {
  /** `pool` is a semaphore, `doc` a read/write lock, and any other a plain lock. */
  keys: string[];
  /** Whether callers use `minHold` and `renew: false`, which let locks expire without notifying waiters. */
  expiries: boolean;
  /** The fraction of commands, replies and grants that are dropped or delayed. */
  storeFaults: number;
  /** Whether some calls on plain locks are idempotent. */
  idempotent?: boolean;
}

/** Faults that never make a waiter lose its queue position or its grant. */
export const HARMLESS: Fault['kind'][] = ['replace', 'server forgets scripts'];

/**
 * Builds a plan in which callers combine options at random. Clocks are exact and no process pauses, so that the order
 * and duration of every wait can be checked.
 */
export function mixedPlanOf(seed: number, topology: Topology = seed % 2 === 0 ? 'single' : 'memory'): Plan {
  const random = randomOf(seed ^ 0x313d);
  const oneOf = <T>(values: readonly T[]) => values[Math.floor(random() * values.length)] as T;
  const severity = oneOf(['none', 'tampering', 'failures']);
  const kinds = HARMLESS.filter((kind) => topology === 'single' || kind === 'replace');
  if (severity !== 'none') kinds.push('lock is deleted', 'lock expires', 'queue is deleted');
  if (severity === 'failures' && topology === 'single') kinds.push('cut');
  const ms = oneOf([100, 500, 2_000]);
  const faults = Array.from({ length: oneOf([0, 2, 4, 8]) }, () => ({
    at: Math.floor(random() * ms),
    kind: oneOf(kinds),
    pick: random(),
    share: random(),
  }));
  return {
    ...planOf(seed, topology),
    ms,
    keys: 0,
    operations: [],
    ttls: oneOf([[300], [5_000], [50, 100, 300, 5_000]]),
    slow: 0,
    lateGrants: 0,
    clockError: 0,
    aheadMs: 0,
    faults: faults.sort((one, other) => one.at - other.at),
    mixed: {
      keys: oneOf([['a'], ['a', 'a', 'b'], ['pool'], ['doc'], ['pool', 'doc']]),
      expiries: random() < 0.5,
      storeFaults: severity === 'failures' ? oneOf([0.02, 0.1, 0.3]) : 0,
      idempotent: random() < 0.6,
    },
  };
}
