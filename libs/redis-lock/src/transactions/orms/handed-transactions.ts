import type { LockScope } from '../../engine/holding/lock-scope.js';
import { withFields } from '../../shared/fields.js';
import { callerTransactions } from '../holding/context.js';
import { guardsOf, onClientUsed } from '../holding/enlistment.js';
import { transactionOf } from './level.js';

/**
 * Counts a decorated method as writing in each transaction whose `tx` it's handed. Call it right before the method.
 * @param isOwn picks the method's own locks. An outer call may be a charge, which a rollback must not repeat.
 */
export function enlistInHanded(args: readonly unknown[], isOwn: (scope: LockScope) => boolean): void {
  if (!callerTransactions().open.some(({ hidesStatements }) => hidesStatements)) return;
  for (const each of withFields(args)) {
    const transaction = transactionOf(each);
    if (transaction) onClientUsed(transaction, guardsOf(undefined).filter(isOwn));
  }
}
