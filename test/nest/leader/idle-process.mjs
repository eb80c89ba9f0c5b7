// Starts an app with nothing else alive, whose bootstrap hook fails or awaits a leader. Prints how the startup ended.
import { NestFactory } from '@nestjs/core';
import { Leader, RedisLockModule } from 'nestjs-redis-lock';

class Poller {
  elected = new Promise((resolve) => (this.onElected = resolve));

  async onApplicationBootstrap() {
    if (process.argv[2] === 'fails') throw new Error('The database is down');
    await this.elected;
  }
}
Leader('mail')(/** @type {never} */ (Poller));

const root = { module: class {}, imports: [RedisLockModule.forRoot({ store: 'memory' })], providers: [Poller] };
const began = performance.now();
const outcome = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false }).then(
  async (app) => app.close().then(() => 'started'),
  () => 'failed',
);
process.on('exit', () => process.stdout.write(JSON.stringify({ outcome, ms: performance.now() - began })));
