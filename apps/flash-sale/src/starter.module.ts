import { Module } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { RedisLockModule } from 'nestjs-redis-lock';
import { AppConfig } from './config/app-config.js';
import { ConfigModule } from './config/config.module.js';
import { DatabaseModule } from './database/database.module.js';
import { OrdersModule } from './orders/orders.module.js';
import { RedisModule } from './redis/redis.module.js';
import { ReportModule } from './report/report.module.js';
import { SeckillModule } from './seckill/seckill.module.js';
import { StockModule } from './stock/stock.module.js';

/**
 * The flash-sale (seckill), order, stock and report modules with all that they need, on Express or Fastify. Import it
 * in your root module, and call `app.enableShutdownHooks()` in main.ts. It runs the report every second.
 *
 * It creates the tables `seckill_voucher`, `voucher_order`, `payment`, `product`, `order_number` and `sale_settings`,
 * and records that in `migrations`. If you have a table with one of these names, it adopts that table and may alter it.
 * Reverting the first three migrations drops the first four tables, even adopted ones.
 *
 * - A voucher: `INSERT INTO seckill_voucher (total, stock, begin, end) VALUES (9, 9, '2020-01-01', '2100-01-01')`, then
 *   `POST /voucher-order/seckill/1` with the header `x-user-id: 8`.
 * - An order: `INSERT INTO voucher_order (id, userId, voucherId) VALUES ('1', 7, 1)`, then `POST /orders/1/process`.
 *   Its id is a number or a UUID.
 * - Stock: `SET flash-sale:product:1 10` in Redis, then `POST /stock/1/deduct` with `{"quantity":2}`.
 */
@Module({
  imports: [
    ConfigModule,
    ScheduleModule.forRoot(),
    DatabaseModule,
    RedisModule,
    RedisLockModule.forRootAsync({
      inject: [AppConfig],
      useFactory: ({ REDIS_URL, REDIS_PREFIX }: AppConfig) => ({
        connection: REDIS_URL,
        prefix: `${REDIS_PREFIX}:lock`,
      }),
    }),
    SeckillModule,
    OrdersModule,
    StockModule,
    ReportModule,
  ],
})
export class StarterModule {}
