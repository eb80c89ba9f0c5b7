// A node with one task that has `catchUp` and `attempts`. It prints when a run begins, and what the library reports.
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { CronLocked, currentLock, currentTask, LockService, RedisLockModule } from 'nestjs-redis-lock';
import { say } from '../../support/processes/say.mjs';

const { url, prefix, schedule, ttl, hangs } = JSON.parse(process.argv[2] ?? '{}');

class Tasks {}
const run = {
  configurable: true,
  writable: true,
  value: async () => {
    const { tick, attempt } = currentTask();
    say('began', { tick, attempt, token: currentLock().fencingToken, at: Date.now() });
    if (hangs && attempt === 1) await new Promise(() => {});
  },
};
CronLocked('export', { catchUp: '6h', attempts: 3, ttl })(Tasks.prototype, 'export', run);
Cron(schedule, { timeZone: 'UTC' })(Tasks.prototype, 'export', run);
Object.defineProperty(Tasks.prototype, 'export', run);

/** @type {import('nestjs-redis-lock').LockTelemetry} */
const telemetry = {
  observe: () => ({ taskRecorded: ({ lastSuccess }) => void say(lastSuccess ? 'knows of a success' : 'has a record') }),
};

class NodeModule {}
const app = await NestFactory.createApplicationContext(
  {
    module: NodeModule,
    imports: [ScheduleModule.forRoot(), RedisLockModule.forRoot({ connection: url, prefix, telemetry })],
    providers: [Tasks],
  },
  { logger: ['error'] },
);
app.enableShutdownHooks();
for (const event of /** @type {const} */ (['missed', 'abandoned', 'exhausted'])) {
  app.get(LockService).events.on(event, (/** @type {{ tick?: number }} */ { tick }) => say(event, { tick }));
}
say('started');
