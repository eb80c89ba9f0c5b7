// One process of the shop. It serves the lock dashboard and runs the workload of its role.
import { NestFactory } from '@nestjs/core';
import { LockService, RedisLockModule } from 'nestjs-redis-lock';
import { LockDashboardModule } from 'nestjs-redis-lock/dashboard';
import { roles } from './roles.ts';

const { REDIS_URL = '', LOCK_PREFIX = '', SHOP_ROLE = '' } = process.env;
const shop = {
  module: class Shop {},
  imports: [
    RedisLockModule.forRoot({ connection: REDIS_URL, prefix: LOCK_PREFIX, shutdown: { drain: 0 } }),
    LockDashboardModule.forRoot({ path: 'locks', insecure: true, actions: true, taskActions: true }),
  ],
};
const app = await NestFactory.create(shop, { logger: ['error'] });
app.enableShutdownHooks();
await app.listen(0, '127.0.0.1');
await roles[SHOP_ROLE as keyof typeof roles](app.get(LockService));
console.log(`Open ${await app.getUrl()}/locks`);
