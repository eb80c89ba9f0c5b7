// What scheduled tasks with `catchUp` and `attempts` cost between their ticks: `node bench/idle-tasks.ts`, after
// `npm run build`. It starts a private Redis.
import { setTimeout as sleep } from 'node:timers/promises';
import { CronJob } from 'cron';
import { Redis } from 'ioredis';
import { createLockClient } from 'nestjs-redis-lock';
import { startRedis } from '../testkit/servers/index.ts';

const TASKS = 1_000;
const QUIET_S = 10;
const IDLE_S = 60;

const server = await startRedis();
const redis = new Redis(server.url);
const monitor = await redis.monitor();
let commands = 0;
monitor.on('monitor', (_time, [name], source) => void (source !== 'lua' && name !== 'keys' && commands++));

/** Prints what the node sends and computes in a phase. */
async function measure(name: string, phase: () => Promise<void>) {
  const [before, cpu] = [commands, process.cpuUsage()];
  await phase();
  const { user, system } = process.cpuUsage(cpu);
  const cpuMs = Math.round((user + system) / 1_000);
  process.stdout.write(`${TASKS} tasks, ${name}: ${commands - before} commands, ${cpuMs} ms of CPU\n`);
}

/** Waits until every task has a record, and the node has had time to see that. */
async function startUp() {
  for (let round = 0; round < 30; round++) {
    const { length } = await redis.keys('*{scheduler:*:answer');
    await sleep(QUIET_S * 1_000);
    if (length === TASKS) return;
  }
  throw new Error('Some tasks never got a record');
}

const daily = `0 ${(new Date().getHours() + 12) % 24} * * *`;

/** Starts a node whose tasks are due in half a day, and returns what stops it. */
function startNode() {
  const locks = createLockClient({ connection: server.url });
  const jobs = Array.from({ length: TASKS }, (_, index) => {
    const onTick = locks.guard(`export-${index}`, () => undefined, { catchUp: '6h', attempts: 3, job: () => job });
    const job: CronJob = CronJob.from({ cronTime: daily, onTick, start: true });
    return job;
  });
  return async () => {
    for (const job of jobs) await job.stop();
    await locks.close();
  };
}

const stop = startNode();
try {
  await measure('first start', startUp);
  await measure(`idle for ${IDLE_S} s`, async () => sleep(IDLE_S * 1_000));
} finally {
  await stop();
  monitor.disconnect();
  redis.disconnect();
  await server.stop();
}
