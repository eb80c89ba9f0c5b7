import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DemoSeckillService } from '../demo/demo-seckill.service.js';
import { VoucherOrder } from '../orders/voucher-order.entity.js';
import { ProcessLocks } from './process-locks.js';
import { SeckillVoucher } from './seckill-voucher.entity.js';
import { SeckillController } from './seckill.controller.js';
import { SeckillService } from './seckill.service.js';

@Module({
  imports: [TypeOrmModule.forFeature([SeckillVoucher, VoucherOrder])],
  controllers: [SeckillController],
  // The subclass adds the demo's switch and statistics. In your app, provide SeckillService itself.
  providers: [{ provide: SeckillService, useClass: DemoSeckillService }, ProcessLocks],
  exports: [SeckillService],
})
export class SeckillModule {}
