import type { Hold } from '../engine/holding/hold.js';
import type { LockScope } from '../engine/holding/lock-scope.js';
import type { Retainer, RetainerRequest } from '../engine/holding/retainer.js';
import type { KeyName } from '../engine/model/key-name.js';
import type { TimeoutCause } from '../shared/holder-messages.js';
import type { Warnings } from '../shared/warnings.js';
import { callerTransactions } from './holding/context.js';
import { Enlistment, explainKeptByTransaction, guardsRows } from './holding/enlistment.js';
import { PoolWaiters } from './watching/pool-waiters.js';

/** Connects the engine of one client to database transactions. */
export class TransactionRetainer implements Retainer {
  private readonly poolWaiters: PoolWaiters;

  constructor(warnings: Warnings) {
    this.poolWaiters = new PoolWaiters(warnings);
  }

  /** Ties a lock to the caller's transactions. If a parallel call in one gets the lock first, the caller re-enters it. */
  async onAcquire<Handle extends { readonly scope: LockScope }>(
    request: RetainerRequest,
    acquiring: Promise<Handle>,
  ): Promise<Handle> {
    const { key, settings } = request;
    const { presumed } = callerTransactions();
    if (presumed.length === 0 || !guardsRows(settings)) return acquiring;
    this.poolWaiters.add(request, presumed);
    if (settings.reentrant) for (const { waiters } of presumed) waiters.add(key.text, request);
    try {
      const handle = await acquiring;
      Enlistment.of(handle.scope).enter(settings);
      return handle;
    } finally {
      this.poolWaiters.delete(request, presumed);
      for (const { waiters } of presumed) waiters.delete(key.text, request);
    }
  }

  retain(scope: LockScope, reopen: (scope: LockScope) => LockScope): boolean {
    if (!scope.isCall) Enlistment.beforeRelease(scope);
    return Enlistment.find(scope)?.end(reopen) ?? false;
  }

  explainTimeout(key: KeyName, hold: Hold | undefined): TimeoutCause | undefined {
    const cause = this.poolWaiters.explainTimeout(key);
    return cause?.isCertain ? cause : (explainKeptByTransaction(hold) ?? cause);
  }
}
