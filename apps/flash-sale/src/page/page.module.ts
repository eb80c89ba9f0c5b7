import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { VoucherOrder } from '../orders/voucher-order.entity.js';
import { QueuedModule } from '../queued/queued.module.js';
import { DemoControl } from './demo-control.js';
import { LiveSale } from './live-sale.js';
import { NodeReporter } from './node-reporter.js';
import { PageController } from './page.controller.js';
import { ActionsController } from './actions.controller.js';
import { ShownSale } from './shown-sale.js';

@Module({
  imports: [QueuedModule, TypeOrmModule.forFeature([VoucherOrder])],
  controllers: [PageController, ActionsController],
  providers: [DemoControl, LiveSale, NodeReporter, ShownSale],
})
export class PageModule {}
