import type { Caller } from '../common/caller.js';
import type { LockHandle } from '../common/lock-handle.js';
import type { Hold } from './hold.js';
import { Mutex } from './mutex.js';

/**
 * One entry into a hold. Scopes nest like the calls: a call inside a running scope enters the same hold, and parallel
 * calls in one scope take turns. The hold is released when its last scope has ended.
 */
export class LockScope {
  running = true;
  private turns: Mutex | undefined;
  handle!: LockHandle;
  /** The handle of all locks that were acquired together with this one. */
  together: LockHandle | undefined;
  caller: Caller | undefined;
  /** Whether it has ended while a nested call went on. */
  isOutlived = false;
  /** The latest scope that entered the hold through this one. */
  nested: LockScope | undefined;
  /** See LockHandle.misuse. */
  misuse: Error | undefined;
  /** The innermost transaction that it was entered in. */
  transaction: { readonly isOpen: boolean; keep(scope: LockScope): void } | undefined;

  constructor(
    readonly hold: Hold,
    /** The scope through which this one entered the hold. */
    readonly through: LockScope | undefined,
  ) {
    if (through) through.nested = this;
  }

  /** Calls that enter the hold from within this scope take turns here. */
  get inner(): Mutex {
    return (this.turns ??= new Mutex());
  }

  get hasNestedCall(): boolean {
    return this.turns?.busy ?? false;
  }

  /** Whether its transaction has to keep the lock when it ends. A parent in the same transaction sees to that itself. */
  get passesToTransaction(): boolean {
    const { transaction, through, hold } = this;
    return transaction?.isOpen === true && through?.transaction !== transaction && !hold.checkLoss();
  }

  /** Gives its transaction another scope in its place. Nested calls that still run keep their turn. */
  passTo(successor: LockScope): void {
    successor.turns = this.inner;
    successor.caller = this.caller;
    successor.transaction = this.transaction;
    this.transaction?.keep(successor);
  }
}
