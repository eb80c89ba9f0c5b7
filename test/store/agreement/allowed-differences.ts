// What the stores may report differently. Where they may act differently is in avoided-differences.ts.
import { COOLDOWN_HOLDER, HANDED_OFF_HOLDER, timeOfToken } from '../../../libs/redis-lock/src/store/layout.js';
import type { LockDescription } from '../../../libs/redis-lock/src/store/lock-store.js';
import { hasCooldown, type RedisKey } from './redis-keys.js';
import type { Kind } from './steps.js';
import { MAX_LEAD_MS, type Call, type Report } from './watched-store.js';

export type Fields = Readonly<Record<string, unknown>>;

/** What decides whether a difference is allowed. */
export interface Situation {
  readonly kind: Kind;
  readonly calls: readonly Call[];
  readonly reports: { readonly redis: Report; readonly memory: Report };
  /** The lock before the calls. */
  readonly before: LockDescription;
  /** The owners in Redis's hash before the calls, even if their leases had ended. */
  readonly storedOwners: readonly string[];
  /** Redis's keys after the calls. */
  readonly keys: readonly RedisKey[];
  /** The clients whose grants have lapsed since the last call that can grant. */
  readonly lapsedClients: ReadonlySet<string>;
  /** The limit in the last attempt by a member that held no share. */
  readonly lastLimit: number | undefined;
}

/** Gets the two objects that have the field, and returns whether their values are both acceptable. */
type Rule = (redis: Fields, memory: Fields, situation: Situation) => boolean;

/** These lists have no order. */
export const UNORDERED = new Set(['holders', 'released', 'messages']);

/** These hold numbers that each store chooses: see `PairedNumbers`. */
export const PAIRED = new Set(['token', 'lastToken', 'arrival']);

/** The rule for each field that may differ. */
export const ALLOWED: Readonly<Record<string, Rule>> = {
  // It's read from the store's own arrival number.
  since: (redis, memory) => isNear(redis.since, memory.since),

  // It's read from the token of the holder that is named. Redis gives none for a cooldown.
  heldSince(redis, memory, { kind, reports }) {
    if (redis.holder === COOLDOWN_HOLDER) return redis.heldSince === undefined;
    if (kind !== 'shared' || redis.holder === memory.holder) return isNear(redis.heldSince, memory.heldSince);
    return redis.heldSince === timeOfToken(tokenOf(redis.holder, reports.redis));
  },

  // Only the waiter for a plain lock needs it, so a store may omit it elsewhere.
  lastToken: (redis, memory, { kind, reports }) =>
    (kind === 'shared' || redis === (reports.redis.state as object)) && !(redis.lastToken && memory.lastToken),

  // With shares, this is the store's own counter, except that Redis's `inspect` gives the holder's token.
  token(redis, memory, { kind, reports }) {
    if (kind !== 'shared' || redis.status !== 'held') return false;
    const isCounter = (held: Fields, { lock }: Report) =>
      lock.holders.every(({ token }) => token <= Number(held.token));
    if (!isCounter(memory, reports.memory)) return false;
    if (redis !== (reports.redis.state as object)) return isCounter(redis, reports.redis);
    return redis.token === tokenOf(redis.holder, reports.redis);
  },

  holder(redis, memory, situation) {
    const { kind, reports, before, storedOwners } = situation;
    const { lock } = reports.memory;
    // Any of the holders or cooldowns that end first may stand for a lock with shares.
    const endsFirst = ({ holder, remainingMs }: Fields) =>
      (holder === COOLDOWN_HOLDER && hasCooldown(situation.keys)) ||
      lock.holders.some((each) => each.member === holder && each.remainingMs === remainingMs);
    if (kind === 'shared') return endsFirst(redis) && endsFirst(memory);
    // Any owner may stand for a joined lock. For Redis, that includes one whose lease has ended since the last write.
    const owners: unknown[] = [...ownersOf(before), ...ownersOf(lock)];
    const isOwner = ({ holder }: Fields) => owners.includes(holder);
    return kind === 'joined' && isOwner(memory) && (isOwner(redis) || storedOwners.includes(redis.holder as string));
  },

  // A store can only guess whether a non-owner's `handOff` is a repetition, and Redis also goes by holds that have ended.
  isHandedOff(_redis, _memory, { calls: [call], before, storedOwners }) {
    const hasEnded = (owner = '') => storedOwners.includes(owner) && !ownersOf(before).includes(owner);
    return !ownersOf(before).includes(call?.member ?? '') && (hasEnded(call?.member) || hasEnded(HANDED_OFF_HOLDER));
  },

  limit(redis, _memory, { reports, lastLimit }) {
    // Redis's grants carry no limit, so the permits stand in for it.
    if (reports.redis.messages.some(({ share }: { share?: unknown }) => share === redis))
      return redis.limit === redis.permits;
    // For a whole lock, Redis gives the last caller's limit for as long as it knows it, and memory a holder's.
    return !('permits' in redis) && (redis.limit === undefined || redis.limit === lastLimit);
  },

  // Memory drops the client of a lapsed grant from the queue at once, and Redis in the next script that can grant.
  queued: (redis, memory, situation) => redis.queued === Number(memory.queued) + lapsedWaiters(situation).length,
};

/** The waiters that only Redis still lists: see the rule for `queued`. */
export function lapsedWaiters({ reports, lapsedClients }: Situation): LockDescription['waiters'] {
  return reports.redis.lock.waiters.filter(({ member }) => lapsedClients.has(clientOf(member)));
}

export function clientOf(member: string): string {
  return member.slice(0, member.indexOf('#'));
}

function ownersOf({ holders, handedOff }: LockDescription): string[] {
  return [...holders.map(({ member }) => member), ...(handedOff ? [HANDED_OFF_HOLDER] : [])];
}

function tokenOf(holder: unknown, { lock }: Report): number {
  return lock.holders.find(({ member }) => member === holder)?.token ?? 0;
}

function isNear(oneMs: unknown, otherMs: unknown): boolean {
  return Math.abs(Number(oneMs) - Number(otherMs)) <= MAX_LEAD_MS;
}
