import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DemoReport } from '../demo/demo-report.js';
import { VoucherOrder } from '../orders/voucher-order.entity.js';
import { PendingOrdersReport } from './pending-orders.report.js';
import { ReportController } from './report.controller.js';

@Module({
  imports: [TypeOrmModule.forFeature([VoucherOrder])],
  controllers: [ReportController],
  // The subclass adds the demo's statistics. In your app, provide PendingOrdersReport itself.
  providers: [{ provide: PendingOrdersReport, useClass: DemoReport }],
})
export class ReportModule {}
