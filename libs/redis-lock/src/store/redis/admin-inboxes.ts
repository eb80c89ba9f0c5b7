import { clientOf, FORCED, REMOVED } from '../layout.js';
import type { LockDescription, ForceCommand, DescribedHolder, ForceReply } from '../lock-store.js';
import type { RedisConnection } from './connection/redis-connection.js';
import { findSubscribedChannels, publishIfSubscribed } from './connection/subscribers.js';
import { inboxPrefix, physicalKey } from './physical-key.js';

/** The servers on which clients may have their inboxes, and the prefix of the inboxes' names. */
export interface Inboxes {
  readonly servers: Iterable<RedisConnection>;
  readonly prefix: string;
}

/**
 * Fills in `listening` for each waiting member. In a Cluster, only the current masters are asked. So after a planned
 * failover, a client that is still subscribed at the old master counts as not listening, although it gets its messages.
 */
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
 * Sends the notices of a forced release again, to learn whose inbox is open. The script has already published them, but
 * can't report whether any client received them.
 * @param wasQueued whether the command's member was removed from the queue.
 */
export async function resendForcedNotices(
  { servers, prefix }: Inboxes,
  { key, member = '', by }: ForceCommand,
  holders: readonly DescribedHolder[],
  wasQueued: boolean,
): Promise<Pick<ForceReply, 'released' | 'removed'>> {
  const notify = async (what: string, target: string): Promise<boolean> => {
    const message = `${what} ${target} ${encodeURIComponent(by)} ${physicalKey(prefix, key)}`;
    return publishIfSubscribed(servers, inboxOf(prefix, target), message);
  };
  const released = holders.map(async (holder) => ({ ...holder, told: await notify(FORCED, holder.member) }));
  if (wasQueued) await notify(REMOVED, member);
  return { released: await Promise.all(released), removed: wasQueued ? [member] : [] };
}

function inboxOf(prefix: string, member: string): string {
  return inboxPrefix(prefix) + clientOf(member);
}
