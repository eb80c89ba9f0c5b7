import type { Hold } from '../../engine/holding/hold.js';
import type { MultiMap } from '../../shared/multi-map.js';
import { Transaction } from '../holding/transaction.js';

/** What a transaction reads from under `REPEATABLE READ`. */
export interface Snapshot {
  readonly takenAt: number;
  /** The locks around the statement that took it, and those that the transaction kept. Not those of a parallel call. */
  readonly holds: readonly Hold[];
}

/** What the plain reads of a transaction see. */
export interface Isolation {
  /** Undefined if it names none, until its connection has reported the default. */
  level: string | undefined;
  /** The query for that default. It never rejects. */
  levelQuery?: Promise<void>;
  /** The locked or idempotent method around the start of the transaction. */
  readonly beganIn: string | undefined;
  snapshot?: Snapshot;
  /** The tables that the nested calls of a lock have written on other connections since the snapshot. */
  missed?: MultiMap<Hold, string | undefined>;
}

/** Who sends statements in a transaction: its own work, or the listeners of one event. */
export interface Sender {
  hasWritten?: boolean;
  /** Set once a stale read of this sender has passed. */
  refusal?: Error;
}

/** A transaction of TypeORM, with all that its query runner and its statements have shown. */
export class RunnerTransaction extends Transaction {
  /** Whether its query runner is known. */
  hasRunner = false;
  /** Whether the transaction has started. Until then, the code that requested it is waiting, and acquires no lock. */
  hasStarted = false;
  /** 1 for the transaction, plus 1 for each savepoint that TypeORM has open. 0 if it was started in SQL. */
  depth = 0;
  /** The step at which each savepoint was set. */
  readonly savepoints = new Map<string, number>();
  /** Whether other callers send their statements through this runner too. Undefined until a lock needs to know. */
  isShared: boolean | undefined;
  /** The key of a lock that has guarded a statement. */
  guardedBy: string | undefined;
  /** Whether a write has succeeded. */
  hasWritten = false;
  /** The tables that it has written under a lock, as far as they are known. */
  readonly written = new Set<string | undefined>();
  /** Whether it has read rows with a locking clause, such as `FOR UPDATE`. */
  hasLockedRows = false;
  /** Undefined before its first statement, and after its `COMMIT`. */
  isolation: Isolation | undefined;
  /** By the step of their event. */
  readonly senders = new Map<number, Sender>();
  /** Whether a commit has been refused. */
  isRefused = false;
  /** The rollback that follows a refusal, if the application has left it out. */
  rollback: Promise<void> | undefined;

  override get countsAsWriting(): boolean {
    return this.hasWritten;
  }
}
