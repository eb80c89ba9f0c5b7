import type { LockScope } from '../engine/holding/lock-scope.js';
import { runningScopes } from '../engine/holding/scope-context.js';
import { enlistInHanded } from './orms/handed-transactions.js';

/**
 * Notes what a decorated method is handed: transactions, and entities. Call it right before the method, under its locks.
 * @param calledAt the step of the call. The locks around the method that are newer are its own.
 */
export function onMethodCalled(calledAt: number, args: readonly unknown[]): void {
  if (args.every((each) => each !== Object(each))) return;
  const isOwn = ({ enteredAt }: LockScope): boolean => enteredAt > calledAt;
  for (const scope of runningScopes()) if (isOwn(scope)) scope.args = args;
  enlistInHanded(args, isOwn);
}
