import { clientOf, FORCED, REMOVED } from '../layout.js';
import type { ForcedNotice, LockDescription } from '../lock-store.js';
import type { RedisConnection } from './connection/redis-connection.js';
import { findSubscribedChannels, publishIfSubscribed } from './connection/subscribers.js';
import { inboxPrefix, physicalKey } from './physical-key.js';

/** The servers that have a client's inbox, and the prefix of its name. */
export interface Inboxes {
  readonly servers: Iterable<RedisConnection>;
  readonly prefix: string;
}

/** Adds who of the waiting members is listening. */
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
 * Tells a member once more what was taken away from it, and returns whether it was listening. The script that took it
 * away has told everybody who listened then, but can't say who did.
 */
export async function resendForcedNotice({ servers, prefix }: Inboxes, notice: ForcedNotice): Promise<boolean> {
  const { key, member, by, wasQueued } = notice;
  const message = `${wasQueued ? REMOVED : FORCED} ${member} ${encodeURIComponent(by)} ${physicalKey(prefix, key)}`;
  return publishIfSubscribed(servers, inboxOf(prefix, member), message);
}

function inboxOf(prefix: string, member: string): string {
  return inboxPrefix(prefix) + clientOf(member);
}
