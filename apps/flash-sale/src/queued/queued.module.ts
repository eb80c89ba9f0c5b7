import { BullModule } from '@nestjs/bullmq';
import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { OpenStreams } from '../http/open-streams.js';
import { AppConfig } from '../config/app-config.js';
import { VoucherOrder } from '../orders/voucher-order.entity.js';
import { reconnectOptions } from '../redis/reconnect-options.js';
import { SeckillVoucher } from '../seckill/seckill-voucher.entity.js';
import { BooksService } from './books.service.js';
import { ClosedGate } from './closed-gate.js';
import { Gate } from './gate.js';
import { OrderStatusService } from './order-status.service.js';
import { OrderWorker } from './order.worker.js';
import { defaultJobOptions, ORDERS } from './orders.queue.js';
import { QueuedController } from './queued.controller.js';
import { Reconciler } from './reconciler.js';
import { Relay } from './relay.js';
import { Reservations } from './reservations.js';
import { SaleRedisModule } from './sale-redis.module.js';

/** Needs SeckillModule in the root module. */
@Module({
  imports: [
    SaleRedisModule,
    TypeOrmModule.forFeature([SeckillVoucher, VoucherOrder]),
    BullModule.registerQueueAsync({
      name: ORDERS,
      inject: [AppConfig],
      useFactory: ({ REDIS_URL, REDIS_PREFIX }: AppConfig) => ({
        connection: { url: REDIS_URL, ...reconnectOptions },
        prefix: `${REDIS_PREFIX}:{sale}`,
        defaultJobOptions,
      }),
    }),
  ],
  controllers: [QueuedController],
  providers: [
    Gate,
    ClosedGate,
    Reservations,
    Relay,
    OrderWorker,
    Reconciler,
    OrderStatusService,
    BooksService,
    OpenStreams,
  ],
  exports: [BooksService, OpenStreams],
})
export class QueuedModule {}
