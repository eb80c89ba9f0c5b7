// Loaded before the app. Makes the app refuse locks for a while after SIGTERM, while its server and its worker still
// accept work.
import { setTimeout as sleep } from 'node:timers/promises';
import { LockService } from 'nestjs-redis-lock';

Object.assign(LockService.prototype, {
  /** @this {LockService} */
  async onModuleDestroy() {
    await Promise.all([this.drain(), sleep(2_000)]);
  },
});
