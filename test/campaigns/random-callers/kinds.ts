import type { LockOptions } from 'nestjs-redis-lock';
import { RESERVED_SHARE_TOKENS, RESERVED_TOKENS } from 'nestjs-redis-lock/store';

/** Plain locks, of which the first is requested most often. */
export const PLAIN_KEYS = ['a', 'a', 'a', 'b'] as const;

/** A semaphore and a read/write lock. */
export const SHARED_KEYS = ['pool', 'doc'] as const;

export type Key = (typeof PLAIN_KEYS)[number] | (typeof SHARED_KEYS)[number];

export const KEYS: readonly Key[] = [...new Set<Key>([...PLAIN_KEYS, ...SHARED_KEYS])];

/** More than all callers of a run. */
const READERS = 1_000;

/** What a caller of a key wants of it. */
export interface Wanted {
  readonly take: number;
  readonly mode: 'read' | 'write';
}

/** How many permits a key has. */
export function limitOf(key: Key): number {
  return { a: 1, b: 1, pool: 3, doc: READERS }[key];
}

/** How many of them a caller takes. */
export function permitsOf(key: Key, { take, mode }: Wanted): number {
  if (key === 'doc') return mode === 'write' ? READERS : 1;
  return key === 'pool' ? take : 1;
}

/** The options that say so. */
export function shareOf(key: Key, { take, mode }: Wanted): LockOptions {
  if (key === 'doc') return { mode };
  return key === 'pool' ? { permits: limitOf(key), take } : {};
}

/** How many numbers belong to a token of the key. */
export function reservedOf(key: Key): number {
  return key === 'a' || key === 'b' ? RESERVED_TOKENS : RESERVED_SHARE_TOKENS;
}
