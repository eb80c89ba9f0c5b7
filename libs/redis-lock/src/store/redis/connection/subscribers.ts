import type { RedisConnection } from './redis-connection.js';

const NO_NUMSUB = 'PUBSUB NUMSUB is unavailable, so subscribers cannot be counted; grant it to this user';

/**
 * Which of some channels have a subscriber, on any of these servers. A channel is missing if nobody can tell. Each
 * server is asked, because in a Cluster a node knows only its own subscribers.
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
 * Publishes a message again where somebody listens. Returns whether anybody did before, so that the message certainly
 * went out to it.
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

/** How many subscribers a server sees on each channel; undefined if it doesn't say. */
async function countSubscribers(server: RedisConnection, channels: readonly string[]): Promise<number[] | undefined> {
  if (!server.isReady) return undefined;
  const request = server.call(String(channels[0]), ['PUBSUB', 'NUMSUB', ...channels], NO_NUMSUB);
  const reply = await request.catch(() => undefined);
  return Array.isArray(reply) ? channels.map((_, index) => Number(reply[2 * index + 1])) : undefined;
}
