import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { QueuedModule } from '../queued/queued.module.js';
import { SeckillVoucher } from '../seckill/seckill-voucher.entity.js';
import { DemoControl } from './demo-control.js';
import { LiveSale } from './live-sale.js';
import { NodeReporter } from './node-reporter.js';
import { PageController } from './page.controller.js';
import { ActionsController } from './actions.controller.js';

@Module({
  imports: [QueuedModule, TypeOrmModule.forFeature([SeckillVoucher])],
  controllers: [PageController, ActionsController],
  providers: [DemoControl, LiveSale, NodeReporter],
})
export class PageModule {}
