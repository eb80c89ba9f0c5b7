import { Global, Module, type DynamicModule, type Type } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { VoucherOrder } from '../orders/voucher-order.entity.js';
import { ProcessLocks } from './process-locks.js';
import { SeckillVoucher } from './seckill-voucher.entity.js';
import { SeckillController } from './seckill.controller.js';
import { SeckillService } from './seckill.service.js';

/** Global, so that the queued route shares its service. Import it only once: in the root module or StarterModule. */
@Global()
@Module({
  imports: [TypeOrmModule.forFeature([SeckillVoucher, VoucherOrder])],
  controllers: [SeckillController],
  providers: [SeckillService, ProcessLocks],
  exports: [SeckillService],
})
export class SeckillModule {
  /** This module with a subclass in place of SeckillService. If you have none, import the module itself. */
  static using(subclass: Type<SeckillService>): DynamicModule {
    return { module: SeckillModule, providers: [{ provide: SeckillService, useClass: subclass }] };
  }
}
