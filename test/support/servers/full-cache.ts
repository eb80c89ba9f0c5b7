import { expect } from '@jest/globals';
import type { Redis } from 'ioredis';
import type { LockClient } from 'nestjs-redis-lock/core';

/** What follows the description of an eviction in its error. */
export const EVICTION_ADVICE =
  ', so an idempotent call that finds no result may have run before; raise maxmemory, or move any cache to another ' +
  "server and set maxmemory-policy noeviction; to accept that work may run twice, set warnings: { EVICTION_ENABLED: 'off' }.";

/** What an idempotent call throws while Redis evicts keys. */
export const EVICTING = {
  code: 'LOCK_UNAVAILABLE',
  retryable: true,
  mayHaveRun: false,
  message: expect.stringContaining(EVICTION_ADVICE),
};

/** The arguments of a Redis that evicts the key that expires first. */
export const CACHE = ['--maxmemory', '16mb', '--maxmemory-policy', 'volatile-ttl', '--maxmemory-samples', '64'];

/**
 * Writes more pages than a {@link CACHE} holds. They expire in an hour, so results with a shorter `keep` go first.
 * @param tag the pages' hash tag, for a Cluster
 */
export async function overfill(redis: Redis, tag = 'page'): Promise<void> {
  const page = 'x'.repeat(20_000);
  for (let index = 0; index < 1_200; index++) await redis.set(`{${tag}}:${index}`, page, 'EX', 3_600);
}

/** The reasons in a client's health check. */
export async function problemsOf(client: LockClient): Promise<string[]> {
  return (await client.health()).problems.map(({ reason }) => reason);
}
