import { Module } from '@nestjs/common';
import { QueuedModule } from '../queued/queued.module.js';
import { DemoControl } from './demo-control.js';
import { LiveSale } from './live-sale.js';
import { NodeReporter } from './node-reporter.js';
import { PageController } from './page.controller.js';
import { ActionsController } from './actions.controller.js';

@Module({
  imports: [QueuedModule],
  controllers: [PageController, ActionsController],
  providers: [DemoControl, LiveSale, NodeReporter],
})
export class PageModule {}
