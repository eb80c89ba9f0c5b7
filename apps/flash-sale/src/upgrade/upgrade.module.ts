import { Global, Module } from '@nestjs/common';
import { SaleTimesToUtc } from './sale-times-to-utc.js';

/**
 * Converts stored data after the migrations, and before other modules read it. Import it after DatabaseModule: Nest
 * initialises global modules first, in the order of import.
 *
 * It isn't one of the migrations, because StarterModule runs those too. That module's sale times are in UTC, whatever
 * `sale_settings` says.
 */
@Global()
@Module({ providers: [SaleTimesToUtc] })
export class UpgradeModule {}
