// What scheduled tasks with `catchUp` and `attempts` cost between their ticks: `node bench/idle-tasks.mjs`, after
// `npm run build`. It starts a private Redis.
import { setTimeout as sleep } from 'node:timers/promises';
import { CronJob } from 'cron';
import { Redis } from 'ioredis';
import { createLockClient } from 'nestjs-redis-lock';
import { startRedis } from '../scripts/lib/servers.mjs';

const TASKS = 1_000;
const STARTUP_S = 15;
const IDLE_S = 60;

const server = await startRedis();
const redis = new Redis(server.url);
const monitor = await redis.monitor();
let commands = 0;
monitor.on('monitor', (_time, _args, source) => void (source !== 'lua' && commands++));

/** Prints what a node sends and computes from now on. @param {string} phase @param {number} seconds */
async function measure(phase, seconds) {
  const [before, cpu] = [commands, process.cpuUsage()];
  await sleep(seconds * 1_000);
  const { user, system } = process.cpuUsage(cpu);
  const cpuMs = Math.round((user + system) / 1_000);
  process.stdout.write(
    `${TASKS} tasks, ${phase}: ${commands - before} commands and ${cpuMs} ms of CPU in ${seconds} s\n`,
  );
}

const daily = `0 ${(new Date().getHours() + 12) % 24} * * *`;

/** Starts a node whose tasks are due in half a day, and returns what stops it. */
function startNode() {
  const locks = createLockClient({ connection: server.url });
  const jobs = Array.from({ length: TASKS }, (_, index) => {
    const onTick = locks.guard(`export-${index}`, () => undefined, { catchUp: '6h', attempts: 3, job: () => job });
    /** @type {CronJob} */
    const job = CronJob.from({ cronTime: daily, onTick, start: true });
    return job;
  });
  return async () => {
    for (const job of jobs) await job.stop();
    await locks.close();
  };
}

try {
  const stopFirst = startNode();
  await measure('first start', STARTUP_S);
  await stopFirst();
  const records = (await redis.keys('*:answer')).length;
  if (records !== TASKS) throw new Error(`Only ${records} of ${TASKS} tasks have a record, so they aren't idle yet`);
  const stop = startNode();
  await measure('restart', STARTUP_S);
  await measure('idle', IDLE_S);
  await stop();
} finally {
  monitor.disconnect();
  redis.disconnect();
  await server.stop();
}
