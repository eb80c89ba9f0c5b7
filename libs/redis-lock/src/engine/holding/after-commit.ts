import { runOutsideContext } from '../../shared/async-context.js';
import { Enlistment } from './enlistment.js';
import type { LockScope } from './lock-scope.js';
import { nextStep } from './steps.js';
import type { Transaction } from './transaction.js';

/** Stores that work is done, or that a rollback has undone it. */
type Recorder = (isCommitted: boolean) => Promise<void>;

/**
 * Records the work that has just succeeded under a lock, once no transaction can undo it, and before the lock ends.
 * If a transaction has to end first, it resolves at once, and a later failure to record is logged.
 * @throws what {@link workReturned} throws, and what `record` throws if it runs at once.
 */
export async function recordAfterCommit(scope: LockScope, record: Recorder): Promise<void> {
  const enlistment = Enlistment.find(scope);
  if (!enlistment) return record(true);
  workReturned(scope);
  const { isRolledBack } = enlistment;
  const awaited = isRolledBack ? undefined : unsettled(enlistment).find(({ holdsLocks }) => holdsLocks);
  if (!awaited) return record(!isRolledBack);
  awaited.whenSettled(async () => {
    try {
      await runOutsideContext(async () => recordAfterCommit(scope, record));
    } catch (error) {
      const what = `Lock "${scope.hold.key.text}": the outcome of the transaction wasn't recorded`;
      scope.hold.owner.warnings.report('RESULT_NOT_RECORDED', `${what}, so the work may run again. ${String(error)}`);
    }
  });
}

/**
 * The work under a lock has returned, so it stands or falls with the transactions that are open now. Call it if there
 * is more to do before {@link recordAfterCommit}.
 * @throws LockWarningError if such a transaction is only watched, and the warning is set to `'throw'`.
 */
export function workReturned(scope: LockScope): void {
  const enlistment = Enlistment.find(scope);
  if (!enlistment) return;
  markReturn(scope);
  const open = unsettled(enlistment);
  if (open.some(({ holdsLocks }) => holdsLocks)) return;
  for (const transaction of open) enlistment.warnOfRecord(transaction);
}

/** Like {@link workReturned}, where the lock is known to outlast the transactions. */
export function markReturn(scope: LockScope): void {
  const enlistment = Enlistment.find(scope);
  if (enlistment) enlistment.returnedAt ??= nextStep();
}

/** Whether a rollback has undone the work under a lock. */
export function isRolledBack(scope: LockScope): boolean {
  return Enlistment.find(scope)?.isRolledBack ?? false;
}

function unsettled({ transactions }: Enlistment): Transaction[] {
  return [...transactions].filter(({ isSettled }) => !isSettled);
}
