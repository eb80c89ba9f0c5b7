// A node whose task `export` hangs in its first run, but finishes it during a shutdown. It prints that run's tick.
import { once } from 'node:events';
import { CronJob } from 'cron';
import { createLockClient, currentTask } from 'nestjs-redis-lock/core';
import { say } from '../../support/processes/say.mjs';

/** @type {{ url: string, prefix: string, cronTime: string, options: import('nestjs-redis-lock').GuardOptions }} */
const { url, prefix, cronTime, options } = JSON.parse(process.argv[2] ?? '{}');

const shutdown = once(process, 'SIGTERM');
async function hang() {
  say('hung', { tick: currentTask().tick });
  await shutdown;
}
const locks = createLockClient({ connection: url, prefix });
const onTick = locks.guard('export', hang, { ...options, job: () => job });
/** @type {CronJob} */
const job = CronJob.from({ cronTime, onTick, start: true });

await shutdown;
await job.stop();
await locks.close();
