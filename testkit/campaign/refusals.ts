import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { until } from '../until.ts';

/** The errors with which a running Redis may reject a write. */
export const REFUSALS = /** @type {const} */ (['OOM', 'MISCONF', 'NOREPLICAS', 'READONLY']);

/** @typedef {(typeof REFUSALS)[number]} Refusal */

/**
 * Makes a private Redis refuse writes.
 *
 * @param {import('ioredis').Redis} redis
 * @param {Refusal} refusal
 * @returns {Promise<() => Promise<unknown>>} a function that allows writes again
 */
export async function refuseWrites(redis, refusal) {
  const get = async (/** @type {string} */ name) =>
    /** @type {[string, string]} */ (await redis.call('CONFIG', 'GET', name))[1];
  const set = async (/** @type {string} */ name, /** @type {string} */ value) => {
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
