import type { ScratchKeys } from './scratch-keys.js';

/** A command that the library sends, or that its scripts call. */
export interface RequiredCommand {
  /** As ACL names it, such as `pubsub|numsub`. */
  readonly name: string;
  readonly args: (scratch: ScratchKeys) => readonly (string | number)[];
  /** What is lost without it. If absent, locks don't work at all. */
  readonly without?: string;
}

const onLockKey =
  (...args: readonly (string | number)[]) =>
  (scratch: ScratchKeys): readonly (string | number)[] => [scratch.key('lock'), ...args];

const onQueueKey =
  (...args: readonly (string | number)[]) =>
  (scratch: ScratchKeys): readonly (string | number)[] => [scratch.key('queue'), ...args];

/** The commands listed in docs/redis-setups.md, run on scratch keys. Earlier ones write what later ones read. */
export const REQUIRED_COMMANDS: readonly RequiredCommand[] = [
  { name: 'eval', args: (scratch) => ['return 1', 1, scratch.key('lock')] },
  // The digest of "return 1".
  { name: 'evalsha', args: (scratch) => ['e0e1f9fabfc9d4800c877a703b823ac0578ff8db', 1, scratch.key('lock')] },
  { name: 'time', args: () => [] },
  { name: 'hset', args: onLockKey('a', 1, 'b', 2) },
  { name: 'hget', args: onLockKey('a') },
  { name: 'hmget', args: onLockKey('a', 'b') },
  { name: 'hkeys', args: onLockKey() },
  { name: 'hdel', args: onLockKey('a') },
  { name: 'pexpire', args: onLockKey(5_000) },
  { name: 'pttl', args: onLockKey() },
  { name: 'exists', args: onLockKey() },
  { name: 'del', args: onLockKey() },
  { name: 'zadd', args: onQueueKey(1, 'a', 2, 'b') },
  { name: 'zscore', args: onQueueKey('a') },
  { name: 'zcard', args: onQueueKey() },
  { name: 'zrange', args: onQueueKey(0, -1) },
  { name: 'zrem', args: onQueueKey('a') },
  { name: 'zpopmin', args: onQueueKey() },
  { name: 'set', args: onLockKey('1', 'PX', 5_000) },
  { name: 'get', args: onLockKey() },
  { name: 'script|load', args: () => ['return 1'], without: 'scripts are sent in full whenever Redis lacks them' },
  // Without INFO, a waiter may also miss a turn on a server that was a replica before.
  { name: 'info', args: () => ['server'], without: 'the eviction policy cannot be checked' },
  {
    name: 'pubsub|numsub',
    args: (scratch) => [scratch.inbox('doctor')],
    without:
      'a process that dies while waiting delays the next waiter by 3 s, and a forced release cannot report ' +
      'which holders were notified',
  },
];
