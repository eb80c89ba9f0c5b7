import { Module } from '@nestjs/common';
import { TwoFenceStockService } from '../compat/two-fence-stock.service.js';
import { StockController } from './stock.controller.js';
import { StockService } from './stock.service.js';

@Module({
  controllers: [StockController],
  // The subclass supports nodes of earlier releases. In your app, provide StockService itself.
  providers: [{ provide: StockService, useClass: TwoFenceStockService }],
})
export class StockModule {}
