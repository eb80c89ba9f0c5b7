import { Global, Module } from '@nestjs/common';
import { SaleRedis } from './sale-redis.js';

/**
 * Keeps the connection open until the last job has finished. Nest shuts global modules down last, in reverse order of
 * import, and BullMQ closes its workers in a global module. So this module is global too, and must be imported before
 * `BullModule`.
 */
@Global()
@Module({ providers: [SaleRedis], exports: [SaleRedis] })
export class SaleRedisModule {}
