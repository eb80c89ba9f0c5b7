// A node that holds all kinds of keys with long leases, and never finishes. It reads its task's schedule from stdin.
import { once } from 'node:events';
import { CronJob } from 'cron';
import { createLockClient, currentTask } from 'nestjs-redis-lock/core';
import { say } from '../../support/processes/say.mjs';

/** @type {{ url: string, prefix: string, orders: number, options?: import('nestjs-redis-lock').GuardOptions }} */
const { url, prefix, orders, options } = JSON.parse(process.argv[2] ?? '{}');

/** @param {string} event @param {object} [details] @returns {Promise<void>} */
const hang = async (event, details) => new Promise(() => say(event, details));

const locks = createLockClient({ connection: url, prefix, ttl: '1h', commandTimeout: '30s' });
for (let id = 0; id < orders; id++) await locks.acquire(`order:${id}`, { minHold: '1h' });
await locks.semaphore('exports', { permits: 2 }).acquire();
await locks.idempotent('charge:done', async () => 'stored');
void locks.idempotent('charge:open', async () => hang('holding'));

const cronTime = String(await once(process.stdin, 'data')).trim();
const onTick = locks.guard('export', async () => hang('running', { tick: currentTask().tick }), {
  ...options,
  job: () => job,
});
/** @type {CronJob} */
const job = CronJob.from({ cronTime, onTick, start: true });
