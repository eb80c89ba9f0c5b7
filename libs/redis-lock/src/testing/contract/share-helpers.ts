import assert from 'node:assert/strict';
import type { Holders, Share } from '../../store/lock-store.js';
import type { StoreHarness } from './store-harness.js';

export const share = (permits: number, limit = 3): Share => ({ permits, limit });
export const ONE = share(1);
export const TWO = share(2);
export const ALL = share(3);

export async function holdersOf({ store, key }: StoreHarness): Promise<Holders> {
  return (await store.holders?.(key)) ?? assert.fail('a store with shares must implement holders');
}

export async function namesOf(harness: StoreHarness): Promise<string[]> {
  return (await holdersOf(harness)).holders.map(({ holder }) => holder).sort();
}

export async function reduce(
  { store, key }: StoreHarness,
  member: string,
  token: number,
  from: Share,
): Promise<boolean> {
  return (
    (await store.reduce?.({ key, member, token, share: from })) ??
    assert.fail('a store with shares must implement reduce')
  );
}
