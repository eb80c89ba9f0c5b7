// Calls a task twice without awaiting it, and prints the warnings and the rejections that would have ended the process.
import { setImmediate } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { CronLocked, LockService, RedisLockModule } from 'nestjs-redis-lock';

/** @returns {Promise<void>} */
const fail = async () => Promise.reject(new Error('The work broke'));

class Tasks {
  async sync() {}
}
const method = { configurable: true, writable: true, value: fail };
CronLocked('method', { minHold: '1m' })(Tasks.prototype, 'sync', method);
Cron('0 0 29 2 *', { name: 'job', disabled: true })(Tasks.prototype, 'sync', method);
Object.defineProperty(Tasks.prototype, 'sync', method);

const imports = [RedisLockModule.forRoot({ store: 'memory' }), ScheduleModule.forRoot()];
const root = { module: class {}, imports, providers: [Tasks] };
const app = await NestFactory.createApplicationContext(root, { logger: false });
const locks = app.get(LockService);
const guarded = locks.guard('guard', fail, { minHold: '1m', job: () => app.get(SchedulerRegistry).getCronJob('job') });

/** @type {string[]} */
const seen = [];
process.on('unhandledRejection', (error) => seen.push(String(error)));
locks.events.on('warning', ({ code }) => code.startsWith('TASK') && seen.push(code));
for (const call of [() => app.get(Tasks).sync(), guarded]) {
  const failed = new Promise((resolve) => process.once('unhandledRejection', resolve));
  void call();
  await failed;
  const skipped = new Promise((resolve) => locks.events.once('skipped', resolve));
  void call();
  await skipped;
  await setImmediate();
}
await app.close();
process.stdout.write(JSON.stringify(seen));
