import { clientOf, FORCED, REMOVED } from '../layout.js';
import type { ForcedNotice, LockDescription } from '../lock-store.js';
import type { RedisConnection } from './connection/redis-connection.js';
import { findSubscribedChannels, publishIfSubscribed } from './connection/subscribers.js';
import { inboxPrefix, physicalKey } from './physical-key.js';

/** The servers on which clients may have their inboxes, and the prefix of the inboxes' names. */
export interface Inboxes {
  readonly servers: Iterable<RedisConnection>;
  readonly prefix: string;
}

/** Fills in `listening` for each waiting member. */
export async function withListeners(
  { servers, prefix }: Inboxes,
  locks: readonly LockDescription[],
): Promise<LockDescription[]> {
  const inboxes = new Set(locks.flatMap(({ waiters }) => waiters.map(({ member }) => inboxOf(prefix, member))));
  const open = await findSubscribedChannels(servers, [...inboxes]);
  return locks.map((lock) => ({
    ...lock,
    waiters: lock.waiters.map((each) => ({ ...each, listening: open.get(inboxOf(prefix, each.member)) })),
  }));
}

/**
 * Sends a member its notice of a forced release again, and returns whether its inbox is open. The script has already
 * published the notice, but can't report whether any client received it.
 */
export async function resendForcedNotice({ servers, prefix }: Inboxes, notice: ForcedNotice): Promise<boolean> {
  const { key, member, by, wasQueued } = notice;
  const message = `${wasQueued ? REMOVED : FORCED} ${member} ${encodeURIComponent(by)} ${physicalKey(prefix, key)}`;
  return publishIfSubscribed(servers, inboxOf(prefix, member), message);
}

function inboxOf(prefix: string, member: string): string {
  return inboxPrefix(prefix) + clientOf(member);
}
