import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { until } from '../until.ts';

/** The errors with which a running Redis may reject a write. */
export const REFUSALS = ['OOM', 'MISCONF', 'NOREPLICAS', 'READONLY'] as const;

export type Refusal = (typeof REFUSALS)[number];

/**
 * Makes a private Redis refuse writes.
 *
 * @returns a function that allows writes again
 */
export async function refuseWrites(redis: Redis, refusal: Refusal): Promise<() => Promise<unknown>> {
  const get = async (name: string) => ((await redis.call('CONFIG', 'GET', name)) as [string, string])[1];
  const set = async (name: string, value: string) => {
    const before = await get(name);
    await redis.call('CONFIG', 'SET', name, value);
    return async () => redis.call('CONFIG', 'SET', name, before);
  };
  if (refusal === 'OOM') return set('maxmemory', '1');
  if (refusal === 'NOREPLICAS') return set('min-replicas-to-write', '9');
  if (refusal === 'READONLY') {
    // A server that replicates itself never synchronizes, so it keeps its data.
    await redis.call('REPLICAOF', '127.0.0.1', await get('port'));
    return async () => redis.call('REPLICAOF', 'NO', 'ONE');
  }
  // A folder in the snapshot's place makes saving fail, even for root.
  const snapshot = join(await get('dir'), await get('dbfilename'));
  await mkdir(snapshot);
  await redis.call('BGSAVE');
  const hasFailed = async () => /rdb_bgsave_in_progress:0.*bgsave_status:err/s.test(String(await redis.call('INFO')));
  await until('the snapshot has failed', hasFailed);
  await rm(snapshot, { recursive: true });
  return set('save', '86400 1000000000');
}
