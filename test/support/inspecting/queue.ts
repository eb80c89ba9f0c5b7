import type { LockClient } from 'nestjs-redis-lock';
import type { RedisFixture } from '../fixtures/redis-fixture.js';
import { waitFor } from '../time/wait-for.js';

/** The members that wait for a key in Redis, in their order. */
export async function queueOf(fixture: RedisFixture, key: string): Promise<string[]> {
  return fixture.redis.zrange(`${fixture.redisKey(key)}:queue`, 0, -1);
}

export async function untilQueued(fixture: RedisFixture, key: string, count: number): Promise<string[]> {
  return waitFor(
    async () => {
      const queue = await queueOf(fixture, key);
      return queue.length === count && queue;
    },
    { what: `${count} members wait for ${key}` },
  );
}

/**
 * This test's grant channels that have a subscriber. It leaves out those of current holders, because a holder also
 * subscribes once it has held its lock for a second.
 */
export async function inboxes({ redis, prefix }: Pick<RedisFixture, 'redis' | 'prefix'>): Promise<string[]> {
  const locks = await redis.keys(`${prefix}:{*}`);
  const fields = await Promise.all(locks.map(async (lock) => redis.hkeys(lock).catch(() => [])));
  const holders = new Set(fields.flat().map((field) => `${prefix}:inbox:${field.replace(/#.*$/, '')}`));
  const channels = (await redis.pubsub('CHANNELS', `${prefix}:inbox:*`)) as string[];
  return channels.filter((channel) => !holders.has(channel));
}

export async function untilListening(fixture: RedisFixture, count: number): Promise<string[]> {
  return waitFor(
    async () => {
      const channels = await inboxes(fixture);
      return channels.length === count && channels;
    },
    { what: `${count} inboxes are open` },
  );
}

/** The inbox of a waiting member. */
export function inboxOf(fixture: Pick<RedisFixture, 'prefix'>, member: string): string {
  return `${fixture.prefix}:inbox:${member.replace(/#.*$/, '')}`;
}

/** Makes each client wait once, so that its inbox is open and no command is in flight. */
export async function openInboxes(fixture: RedisFixture, ...clients: LockClient[]): Promise<void> {
  const before = (await inboxes(fixture)).length;
  const holder = fixture.client();
  const lock = await holder.acquire('warm-up', { ttl: '1m' });
  const waiting = clients.map(async (client) => (await client.acquire('warm-up', { wait: '1m' })).release());
  await untilListening(fixture, before + clients.length);
  await lock.release();
  await Promise.all(waiting);
  await holder.close();
  await waitFor(async () => (await fixture.redis.keys(`${fixture.prefix}:{warm-up}*`)).length === 0);
}

/** How often Redis has run a command since the statistics were reset, including calls from scripts. */
export async function callsOf(fixture: RedisFixture, command: string): Promise<number> {
  const stats = await fixture.redis.info('commandstats');
  return Number(new RegExp(`cmdstat_${command}:calls=(\\d+)`).exec(stats)?.[1] ?? 0);
}

/** Sleeps. Use it only where passing time is the scenario itself. */
export async function pass(ms: number): Promise<void> {
  const until = performance.now() + ms;
  await waitFor(() => performance.now() >= until, { timeoutMs: ms + 10_000 });
}
