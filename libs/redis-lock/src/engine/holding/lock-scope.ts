import type { Caller } from '../model/caller.js';
import type { LockHandle } from '../model/lock-handle.js';
import type { Hold } from './hold.js';
import { Mutex } from './mutex.js';
import { nextStep } from './logical-clock.js';

/**
 * One entry into a hold. Scopes nest like the calls: a call inside a running scope enters the same hold, and parallel
 * calls in one scope take turns. The hold is released when its last scope has ended.
 */
export class LockScope {
  running = true;
  private mutex: Mutex | undefined;
  handle!: LockHandle;
  /** The handle of all locks that were acquired together with this one. */
  multiKeyHandle: LockHandle | undefined;
  /** Whether it ends with a call. If not, somebody keeps its handle. */
  isCall = false;
  caller: Caller | undefined;
  /** Whether it has ended while a nested call went on. */
  isOutlived = false;
  /** The latest scope that entered the hold through this one. */
  nested: LockScope | undefined;
  /** See LockHandle.misuse. */
  misuse: Error | undefined;
  /** Whether it only stands in for a scope that has ended, until a transaction ends too. */
  isKept = false;
  enteredAt = nextStep();

  constructor(
    readonly hold: Hold,
    /** The scope through which this one entered the hold. */
    readonly parent: LockScope | undefined,
  ) {
    if (parent) parent.nested = this;
  }

  /** Calls that enter the hold from within this scope take turns here. */
  get inner(): Mutex {
    return (this.mutex ??= new Mutex());
  }

  get hasNestedCall(): boolean {
    return this.mutex?.isLocked ?? false;
  }

  /** Lets another scope take its place. Nested calls that still run keep their turn. */
  passTo(successor: LockScope): void {
    successor.isKept = true;
    successor.mutex = this.inner;
    successor.caller = this.caller;
    successor.enteredAt = this.enteredAt;
  }
}
