import { Module } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { RedisLockModule } from 'nestjs-redis-lock';
import { EdgesController } from './edges.controller.js';
import { HealthModule } from './health.module.js';
import { Jobs } from './jobs.js';
import { StockController } from './stock.controller.js';

@Module({
  imports: [
    RedisLockModule.forRootAsync({
      useFactory: () => (process.env.REDIS_URL ? { connection: process.env.REDIS_URL } : { store: 'memory' }),
    }),
    ScheduleModule.forRoot(),
    HealthModule,
  ],
  controllers: [EdgesController, Jobs, StockController],
})
export class AppModule {}
