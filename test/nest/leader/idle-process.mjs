// Starts an app with nothing else alive, whose bootstrap hook fails or awaits a leader. Prints how the startup ended.
import { NestFactory } from '@nestjs/core';
import { Leader, RedisLockModule } from 'nestjs-redis-lock';

let elections = 0;

class Poller {
  elected = new Promise((resolve) => (this.onElected = () => resolve(++elections)));

  async onApplicationBootstrap() {
    if (process.argv[2] === 'fails') throw new Error('The database is down');
    await this.elected;
  }
}
Leader('mail')(/** @type {never} */ (Poller));

const root = { module: class {}, imports: [RedisLockModule.forRoot({ store: 'memory' })], providers: [Poller] };
if (process.argv[2]?.endsWith('exit code')) process.exitCode = 1;
const began = performance.now();
const outcome = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false }).then(
  async (app) => app.close().then(() => 'started'),
  () => {
    process.exitCode = 1;
    return 'failed';
  },
);
process.on('exit', () => {
  process.exitCode = 0;
  process.stdout.write(JSON.stringify({ outcome, elections, ms: performance.now() - began }));
});
