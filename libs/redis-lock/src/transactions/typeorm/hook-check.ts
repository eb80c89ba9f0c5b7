import { warnOfChangedDependency } from '../../shared/changed-dependency.js';
import { Warnings, type Notices } from '../../shared/warnings.js';
import type { EntityManagerLike } from './typeorm-types.js';

/**
 * TypeORM doesn't promise that it calls the members that we replace on a data source. The first transaction
 * shows whether it does.
 */
export class HookCheck {
  /** Without Nest, a data source belongs to no lock client. */
  warnings: Notices = new Warnings(console);
  /** Whether TypeORM has ever reported a transaction, and a new query runner. */
  readonly hasReported = { transaction: false, runner: false };
  /** The value of `holdsLocks` at the last check. */
  private checkedWith: boolean | undefined;

  /**
   * Wraps the callback among the arguments of `transaction()`, so that it runs the check first if that is still due.
   */
  wrapArguments(args: unknown[], holdsLocks: boolean): unknown[] {
    if (this.checkedWith === holdsLocks) return args;
    return args.map((work) => {
      if (typeof work !== 'function') return work;
      return (manager: EntityManagerLike | undefined): unknown => {
        // A test's mock of `transaction()` starts none.
        if (manager?.queryRunner?.isTransactionActive) this.check(holdsLocks);
        return (work as (manager: unknown) => unknown)(manager);
      };
    });
  }

  private check(holdsLocks: boolean): void {
    if (this.checkedWith === holdsLocks) return;
    this.checkedWith = holdsLocks;
    const { transaction, runner } = this.hasReported;
    if (!transaction) this.warn('DataSource.subscribers', 'a lock can end before the commit without a warning');
    else if (holdsLocks && !runner) {
      this.warn('DataSource.createEntityManager', "a query runner's transaction may not keep its locks");
    }
  }

  private warn(member: string, consequence: string): void {
    warnOfChangedDependency(this.warnings, { dependency: 'typeorm', member, consequence });
  }
}
