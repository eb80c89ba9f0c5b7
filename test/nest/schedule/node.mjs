// A node of an application with scheduled tasks. At each tick, it prints whether it ran or skipped the task, and which
// second that was. It also prints when the machine has stalled it.
import { setTimeout as sleep } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { CronLocked, currentTask, LockService, RedisLockModule } from 'nestjs-redis-lock';
import { say } from '../../support/processes/say.mjs';

/** A pause that can cost a tick: a cooldown of a whole period ends 500 ms before the next one. */
const STALL_MS = 400;

const { url, prefix } = JSON.parse(process.argv[2] ?? '{}');

const second = () => Math.floor(Date.now() / 1000);

class Tasks {}
/** @param {string} name @param {object} [options] */
function everySecond(name, options) {
  const run = {
    configurable: true,
    writable: true,
    value: async () => {
      say('ran', { task: name, tick: Number(currentTask().tick) / 1000 });
      await sleep(5);
    },
  };
  CronLocked(name, options)(Tasks.prototype, name, run);
  Cron('* * * * * *')(Tasks.prototype, name, run);
  Object.defineProperty(Tasks.prototype, name, run);
}
everySecond('short');
everySecond('cooldown', { minHold: '1s' });

class NodeModule {}
const app = await NestFactory.createApplicationContext(
  {
    module: NodeModule,
    imports: [ScheduleModule.forRoot(), RedisLockModule.forRoot({ connection: url, prefix })],
    providers: [Tasks],
  },
  {
    logger: {
      log() {},
      warn: (message) => say('warned', { message, at: second() }),
      error: (message) => process.stderr.write(`${message}\n`),
    },
  },
);
app.get(LockService).events.on('skipped', ({ key, code, tick }) => {
  const at = tick === undefined ? second() : tick / 1000;
  say('skipped', { task: key.replace('scheduler:', ''), tick: at, code, isTaken: tick !== undefined });
});
let awakeAt = Date.now();
setInterval(() => {
  if (Date.now() - awakeAt > STALL_MS) say('stalled', { from: awakeAt / 1000, to: Date.now() / 1000 });
  awakeAt = Date.now();
}, 50);
say('started', {});
