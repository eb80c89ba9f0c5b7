import type { RedisConnection } from './redis-connection.js';

const NO_NUMSUB = 'PUBSUB NUMSUB is unavailable, so subscribers cannot be counted; grant it to this user';

/**
 * Finds out which channels have a subscriber on any of these servers. A channel is left out if that is unknown. It
 * queries every server, because a Cluster node knows only its own subscribers.
 */
export async function findSubscribedChannels(
  servers: Iterable<RedisConnection>,
  channels: readonly string[],
): Promise<ReadonlyMap<string, boolean>> {
  if (channels.length === 0) return new Map();
  const replies = await Promise.all([...servers].map(async (server) => countSubscribers(server, channels)));
  const known = channels.map((channel, index) => {
    const counts = replies.map((counted) => counted?.[index]);
    return [
      channel,
      counts.some((count) => Number(count) > 0) || (counts.includes(undefined) ? undefined : false),
    ] as const;
  });
  return new Map(known.filter((each): each is readonly [string, boolean] => each[1] !== undefined));
}

/**
 * Publishes a message on each server where the channel has a subscriber. Returns whether there was one, in which case
 * the message was certainly sent to it.
 */
export async function publishIfSubscribed(
  servers: Iterable<RedisConnection>,
  channel: string,
  message: string,
): Promise<boolean> {
  const published = [...servers].map(async (server) => {
    const [count = 0] = (await countSubscribers(server, [channel])) ?? [];
    if (count === 0) return false;
    return server.call(channel, ['PUBLISH', channel, message], 'Redis refuses PUBLISH').then(
      () => true,
      () => false,
    );
  });
  return (await Promise.all(published)).includes(true);
}

/** The number of subscribers of each channel on one server; undefined if the server doesn't report it. */
async function countSubscribers(server: RedisConnection, channels: readonly string[]): Promise<number[] | undefined> {
  if (!server.isReady) return undefined;
  const request = server.call(String(channels[0]), ['PUBSUB', 'NUMSUB', ...channels], NO_NUMSUB);
  const reply = await request.catch(() => undefined);
  return Array.isArray(reply) ? channels.map((_, index) => Number(reply[2 * index + 1])) : undefined;
}
