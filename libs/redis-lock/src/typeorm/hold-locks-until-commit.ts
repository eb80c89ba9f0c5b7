import type { DataSource } from 'typeorm';
import { holdLocksUntilCommit as holdLocksOf } from '../transactions/hold-locks-until-commit.js';

/**
 * Makes every transaction of a data source hold all locks that are acquired inside it until it commits or rolls back.
 * By default, it keeps only the locks that guard its statements. With this, it also keeps a lock under which no
 * statement ran, or that has `watchTransactions: false`, and a rollback also drops the record of idempotent work or a
 * task that wrote nothing.
 * @returns the same data source. Calling it again has no effect.
 * @throws LockArgumentError for anything but a data source.
 */
export function holdLocksUntilCommit(dataSource: DataSource): DataSource {
  return holdLocksOf(dataSource);
}
