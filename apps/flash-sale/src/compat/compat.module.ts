import { Global, Module } from '@nestjs/common';
import { APP_INTERCEPTOR } from '@nestjs/core';
import { OrderNumbersInterceptor } from './order-numbers.interceptor.js';
import { SaleSettings } from './sale-settings.js';

/**
 * Keeps the formats of a database from an earlier release. Import it after DatabaseModule: Nest initialises global
 * modules in the order of import, and the settings are in a table that a migration creates.
 */
@Global()
@Module({
  providers: [SaleSettings, { provide: APP_INTERCEPTOR, useClass: OrderNumbersInterceptor }],
  exports: [SaleSettings],
})
export class CompatModule {}
