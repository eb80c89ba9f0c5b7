import type { Scratch } from './scratch.js';

/** A command that the library sends, or that its scripts call. */
export interface Needed {
  /** As ACL names it, such as `pubsub|numsub`. */
  readonly name: string;
  readonly args: (scratch: Scratch) => readonly (string | number)[];
  /** What is lost without it. If absent, locks don't work at all. */
  readonly without?: string;
}

const own =
  (...args: readonly (string | number)[]) =>
  ({ lock }: Scratch): readonly (string | number)[] => [lock, ...args];

const queue =
  (...args: readonly (string | number)[]) =>
  (scratch: Scratch): readonly (string | number)[] => [...scratch.keysOf(['queue']), ...args];

/** The commands of docs/deployment.md, on the keys of a scratch lock, in an order in which each finds what it needs. */
export const NEEDED: readonly Needed[] = [
  { name: 'eval', args: ({ lock }) => ['return 1', 1, lock] },
  // The digest of "return 1".
  { name: 'evalsha', args: ({ lock }) => ['e0e1f9fabfc9d4800c877a703b823ac0578ff8db', 1, lock] },
  { name: 'time', args: () => [] },
  { name: 'hset', args: own('a', 1, 'b', 2) },
  { name: 'hget', args: own('a') },
  { name: 'hmget', args: own('a', 'b') },
  { name: 'hkeys', args: own() },
  { name: 'hdel', args: own('a') },
  { name: 'pexpire', args: own(5_000) },
  { name: 'pttl', args: own() },
  { name: 'exists', args: own() },
  { name: 'del', args: own() },
  { name: 'zadd', args: queue(1, 'a', 2, 'b') },
  { name: 'zscore', args: queue('a') },
  { name: 'zcard', args: queue() },
  { name: 'zrange', args: queue(0, -1) },
  { name: 'zrem', args: queue('a') },
  { name: 'zpopmin', args: queue() },
  { name: 'set', args: own('1', 'PX', 5_000) },
  { name: 'get', args: own() },
  { name: 'script|load', args: () => ['return 1'], without: 'scripts are sent in full whenever Redis lacks them' },
  { name: 'info', args: () => ['server'], without: 'the eviction policy cannot be checked' },
  {
    name: 'pubsub|numsub',
    args: ({ inbox }) => [inbox],
    without: 'a process that dies while waiting delays the next waiter by 3 s',
  },
];
