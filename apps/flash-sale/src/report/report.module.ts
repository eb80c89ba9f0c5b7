import { Module, type DynamicModule, type Type } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { VoucherOrder } from '../orders/voucher-order.entity.js';
import { PendingOrdersReport } from './pending-orders.report.js';
import { ReportController } from './report.controller.js';

@Module({
  imports: [TypeOrmModule.forFeature([VoucherOrder])],
  controllers: [ReportController],
  providers: [PendingOrdersReport],
})
export class ReportModule {
  /** This module with a subclass in place of PendingOrdersReport. If you have none, import the module itself. */
  static using(subclass: Type<PendingOrdersReport>): DynamicModule {
    return { module: ReportModule, providers: [{ provide: PendingOrdersReport, useClass: subclass }] };
  }
}
