import type { DataSource } from 'typeorm';
import { holdLocksUntilCommit as holdLocksOf } from '../transactions/hold-locks-until-commit.js';

/**
 * Makes every transaction of a data source, however it's opened, hold the locks that are acquired inside it until it
 * commits or rolls back. If such a lock is lost before the commit, the commit throws LockLostError instead. Idempotent
 * results and the success of tasks are stored after the commit, and not after a rollback.
 * @returns the same data source. Calling it again has no effect.
 * @throws LockArgumentError for anything but a data source.
 */
export function holdLocksUntilCommit(dataSource: DataSource): DataSource {
  return holdLocksOf(dataSource);
}
