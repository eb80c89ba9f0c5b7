import type { LockStore } from '../../store/lock-store.js';
import { expectAcquired, StoreHarness } from './store-harness.js';

/**
 * What a LockStore may leave out:
 * - `admin`: it can't show who holds what, or take a lock away (`admin`)
 * - `answers`: it stores no results of idempotent calls (`answers`)
 * - `fences`: it remembers no fencing tokens (`raiseFence`)
 * - `health`: it doesn't know what is wrong with it (`ping` and `problems`)
 * - `joins`: no other process can join a lock (`join` and `handOff`)
 * - `listening`: it can't see whose inbox is open, as in a Cluster, so it never skips a waiting client
 * - `peers`: its clients can't talk to each other (`peers`)
 * - `queue`: its inbox isn't `usable`, so nobody queues
 * - `shares`: it has no semaphores and no read/write locks (`holders` and `reduce`)
 */
export type StorePart =
  'admin' | 'answers' | 'fences' | 'health' | 'joins' | 'listening' | 'peers' | 'queue' | 'shares';

/** Why checks don't apply. */
export const SKIP_REASONS: Readonly<Record<StorePart, string>> = {
  admin: 'this store does not show who holds what',
  answers: 'this store keeps no answers',
  fences: 'this store remembers no fencing tokens',
  health: 'this store does not know what is wrong with it',
  joins: 'locks of this store cannot be joined',
  listening: 'this store does not see who listens',
  peers: 'clients of this store do not hear each other',
  queue: 'nobody can queue in this store',
  shares: 'this store has no shares',
};

/** Finds out which of these parts the store doesn't support. Without a queue, `listening` isn't listed. */
export async function findMissingCapabilities(
  store: LockStore,
  among: readonly StorePart[] = Object.keys(SKIP_REASONS) as StorePart[],
): Promise<StorePart[]> {
  const missing: StorePart[] = [];
  if (!store.admin) missing.push('admin');
  if (!store.answers) missing.push('answers');
  if (!store.raiseFence) missing.push('fences');
  if (!store.ping) missing.push('health');
  if (!store.join) missing.push('joins');
  if (!store.peers) missing.push('peers');
  if (!hasShares(store)) missing.push('shares');
  if (among.includes('queue')) missing.push(...(await probeQueue(store, among.includes('listening'))));
  return missing.filter((part) => among.includes(part));
}

async function probeQueue(store: LockStore, withListening: boolean): Promise<StorePart[]> {
  const bench = new StoreHarness(store);
  try {
    const client = bench.closedClient();
    if (!(await client.open())) return ['queue'];
    if (!withListening) return [];
    expectAcquired(await bench.acquire('a#1'));
    const { place } = await bench.enqueue(client.member());
    return place.listening === undefined ? ['listening'] : [];
  } finally {
    await bench.close();
  }
}

function hasShares(store: LockStore): boolean {
  return 'holders' in store && !store.unsupported?.includes('shares');
}
