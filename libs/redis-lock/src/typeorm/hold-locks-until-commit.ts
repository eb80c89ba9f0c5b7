import type { DataSource } from 'typeorm';
import { holdLocksUntilCommit as holdLocksOf } from '../transactions/hold-locks-until-commit.js';

/**
 * Makes every transaction of a TypeORM data source keep all locks that are acquired inside it until it commits or rolls
 * back.
 *
 * By default, a lock lasts until the commit only if one of the transaction's SQL statements ran under that lock. Call
 * this function if other locks must last that long too. It has two effects:
 * - A lock lasts until the transaction ends even if no statement ran under it, or if it has `watchTransactions: false`.
 * - After a rollback, an idempotent call or a scheduled task inside the transaction isn't recorded as done, even if it
 *   wrote nothing to the database.
 * @returns the same data source. Calling it again has no effect.
 * @throws LockArgumentError for anything but a data source.
 */
export function holdLocksUntilCommit(dataSource: DataSource): DataSource {
  return holdLocksOf(dataSource);
}
