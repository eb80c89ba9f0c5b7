import { Module } from '@nestjs/common';
import { APP_PIPE } from '@nestjs/core';
import { ScheduleModule } from '@nestjs/schedule';
import { RedisLockModule } from 'nestjs-redis-lock';
import { AppConfig } from './config/app-config.js';
import { ConfigModule } from './config/config.module.js';
import { DatabaseModule } from './database/database.module.js';
import { StrictValidationPipe } from './http/strict-validation.pipe.js';
import { OrdersModule } from './orders/orders.module.js';
import { RedisModule } from './redis/redis.module.js';
import { ReportModule } from './report/report.module.js';
import { StockModule } from './stock/stock.module.js';

/**
 * The order, stock and report modules with all that they need, on Express or Fastify. Import it in your root module,
 * and call `app.enableShutdownHooks()` in main.ts.
 *
 * To get an order to process: `INSERT INTO voucher_order (id, userId, voucherId) VALUES ('1', 7, 1)`.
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
    OrdersModule,
    StockModule,
    ReportModule,
  ],
  providers: [{ provide: APP_PIPE, useClass: StrictValidationPipe }],
})
export class StarterModule {}
