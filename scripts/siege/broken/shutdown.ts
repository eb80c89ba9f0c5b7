// Loaded before the app. Makes the app refuse locks for a while after SIGTERM, while its server and its worker still
// accept work.
import { setTimeout as sleep } from 'node:timers/promises';
import { LockService } from 'nestjs-redis-lock';
import { moduleOfApp } from './app.ts';

const { OrderWorker } = await moduleOfApp('queued/order.worker.js');
const stop = OrderWorker.prototype.onModuleDestroy;

Object.assign(LockService.prototype, {
  onModuleInit(this: LockService) {
    const drain = this.drain.bind(this);
    OrderWorker.prototype.onModuleDestroy = async function () {
      await Promise.all([drain(), sleep(2_000)]);
      await stop.call(this);
    };
  },
});
