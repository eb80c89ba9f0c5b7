// Reads Redis's keys, for what no reply shows, such as whether the scripts leave anything behind.
import { time } from '../../../libs/redis-lock/src/shared/time.js';
import { COOLDOWN_FIELD, HANDED_OFF, HANDED_OFF_HOLDER } from '../../../libs/redis-lock/src/store/layout.js';
import type { LockDescription } from '../../../libs/redis-lock/src/store/lock-store.js';
import type { RedisServer } from '../../../testkit/simulation/redis/server.ts';
import { NEVER_ISSUED } from './paired-numbers.js';

export const PREFIX = 'test';

export interface RedisKey {
  readonly name: string;
  /** The fields of a hash, or the members of a sorted set. */
  readonly fields: readonly string[];
  readonly remainingMs: number;
}

/** Redis's keys, except for the token counter, and the fence that the test writes in order to read it. */
export function keysOf(server: RedisServer): RedisKey[] {
  const keys: RedisKey[] = [];
  for (const [name, { value, expiresAt }] of server.data.entries) {
    if (name === `${PREFIX}:fence` || value === `${NEVER_ISSUED}`) continue;
    const fields =
      typeof value === 'string' ? [] : Array.isArray(value) ? value.map(({ member }) => member) : [...value.keys()];
    keys.push({ name, fields, remainingMs: expiresAt - time.wallNow() });
  }
  return keys;
}

/** The members that have a hold, `<member>/<token>`, in these keys. */
export function ownersIn(keys: readonly RedisKey[]): string[] {
  const owners = keys.flatMap(({ fields }) => fields.filter(isHold).map(memberIn));
  return owners.map((owner) => (owner === HANDED_OFF ? HANDED_OFF_HOLDER : owner));
}

/** A description omits the cooldown of a share while the lock has holders, so only the keys show it. */
export function hasCooldown(keys: readonly RedisKey[]): boolean {
  return keys.some(({ fields }) => fields.some((field) => field.startsWith(COOLDOWN_FIELD)));
}

/** Whether the keys keep anything of a member that some calls have removed. */
export function keepsRemovedMember(
  keys: readonly RedisKey[],
  before: LockDescription,
  after: LockDescription,
): boolean {
  const isLeft = (field: string) => {
    const has = (members: readonly { member: string }[]) => members.some(({ member }) => member === memberIn(field));
    // A waiter's hold is an earlier one that has ended, and may stay until the next write.
    const wasInUse = has(before.holders) || (has(before.waiters) && !isHold(field));
    return wasInUse && !has(after.holders) && !has(after.waiters);
  };
  return keys.some(({ fields }) => fields.some(isLeft));
}

/** Whether the keys keep anything of a lock that nobody uses. */
export function keepsUnusedLock(keys: readonly RedisKey[], lock: LockDescription): boolean {
  const isUsed = lock.holders.length > 0 || lock.waiters.length > 0 || Boolean(lock.restMs) || lock.handedOff;
  return !isUsed && keys.some(({ fields }) => fields.length > 0);
}

const isHold = (field: string) => field.includes('/');
const memberIn = (field: string) => field.replace(/\/.*|!$/, '');
