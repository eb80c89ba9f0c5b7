/**
 * The layout of holds, members and grants in Redis and in replies. Every separator and marker in a name, a field or a
 * number is defined here, for the scripts, the code that parses their replies, and the memory store. The names of keys
 * are in `redis/physical-key.ts`; docs/internals/protocol.md has everything in one table.
 */

export { COOLDOWN_HOLDER } from '../shared/holder-messages.js';

/**
 * The version of the protocol in docs/internals/protocol.md: the names of keys, the fields and numbers that the scripts write,
 * members, and inbox messages. Clients with the same protocol exclude each other, whatever version of the library they
 * run. A change that other scripts of this protocol don't understand raises it, and can't ship in a minor
 * version. See test/releases/scripts.long.spec.ts.
 */
export const PROTOCOL_VERSION = 1;

/** `<client>#<n>`: a member, which identifies one acquisition by a client. */
export const BEFORE_NUMBER = '#';

/**
 * `<client>#0<n>`: a member that accepts rationed tokens, and hands over locally only under an even token; see
 * `RationingStore`.
 */
export const RATIONED = '0';

/**
 * `<client>#00<n>`: a candidate of an election, which is meant to wait. Scripts accept only digits there, and take it
 * for a member that accepts rationed tokens.
 */
export const CANDIDATE = '00';

/** `<member>/<token>`: a hold, as a field of the lock's hash, or in its sorted set if the lock has shares. */
export const BEFORE_TOKEN = '/';

/** `<member>/<token>*<permits>`: a hold of more than one permit. Its grant is announced as `<token>*<permits>`. */
export const BEFORE_PERMITS = '*';

/**
 * The field of a released lock during its `minHold` cooldown. No member can adopt, renew or release it. With shares,
 * it's `@rest#<n>`.
 */
export const COOLDOWN_FIELD = '@rest';

/** The field that holds the deadline of an unconfirmed grant, in ms of the server's clock. */
export const UNTIL_FIELD = '@until';

/** The field that counts the holds of a joined lock. Such a lock has one field per hold, each with its own expiry. */
export const HOLDS_FIELD = '@holds';

/**
 * Ends the expiry of the member that joined a lock last. It isn't a field and doesn't change the number, so a script
 * that ignores it still reads the lock right.
 */
export const LAST_JOINED = '.0';

/** Replaces the member that handed the lock off. The key stays locked until a member joins it or it expires. */
export const HANDED_OFF = '@handed';

/**
 * The field that counts the taken permits, in the members hash of a lock with shares. If it's missing, for example
 * because a script failed right after removing a holder, the permits are counted again.
 */
export const USED_FIELD = '@used';

/**
 * The field that holds the total number of permits as the latest caller specified it, in the members hash of a lock
 * with shares. It looks like a member, because protocol 1 lets a script take a hash with any other field for foreign
 * data.
 */
export const LIMIT_FIELD = '@limit#0';

/** Begins the inbox message for a holder that was force-released. The message of a grant begins with a digit. */
export const FORCED = 'forced';

/** Begins the inbox message for a waiter that was removed from the queue. */
export const REMOVED = 'removed';

/** Follows a queued member whose inbox the store can't detect, so that the store doesn't skip it. */
export const UNSEEN = '!';

/** Ends the expiry of a share that was granted but not confirmed. That expiry is the deadline for confirming it. */
export const UNCONFIRMED = '.5';

/** Precedes the expiry of a hold on a Redlock server that hasn't accepted its token. */
export const NOT_ACCEPTED = '-';

/** The holder that replies name after a hand-off, until a member joins the lock. */
export const HANDED_OFF_HOLDER = 'whoever it was handed to';

/** Returns `<member>/<token>`. */
export function formatHold({ member, token }: { readonly member: string; readonly token: number }): string {
  return member + BEFORE_TOKEN + String(token);
}

export function clientOf(member: string): string {
  const end = member.lastIndexOf(BEFORE_NUMBER);
  return end < 0 ? member : member.slice(0, end);
}

/** Whether a member's name marks it as a candidate of an election. */
export function isCandidateMember(member: string): boolean {
  return member.includes(BEFORE_NUMBER + CANDIDATE);
}

/** When a token was issued, in ms since 1970. Tokens follow the store's clock in µs. */
export function timeOfToken(token: number): number {
  return Math.floor(token / 1000);
}
