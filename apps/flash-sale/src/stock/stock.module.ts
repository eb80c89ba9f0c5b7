import { Module, type DynamicModule, type Type } from '@nestjs/common';
import { StockController } from './stock.controller.js';
import { StockService } from './stock.service.js';

@Module({
  controllers: [StockController],
  providers: [StockService],
})
export class StockModule {
  /** This module with a subclass in place of StockService. If you have none, import the module itself. */
  static using(subclass: Type<StockService>): DynamicModule {
    return { module: StockModule, providers: [{ provide: StockService, useClass: subclass }] };
  }
}
