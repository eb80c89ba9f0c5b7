import { MultiMap } from '../../shared/multi-map.js';
import type { Hold } from './hold.js';
import type { LockScope } from './lock-scope.js';
import { nextStep } from './logical-clock.js';

/** A caller that waits for a lock inside a transaction. */
interface Waiter {
  /** Makes it ask again from the start. */
  restart(): void;
}

/** A database whose statements the library sees. */
export interface Database {
  /** How many connections it can have, if that is known. */
  readonly poolSize: number | undefined;
}

export interface TransactionOptions {
  /** Whether it keeps the locks that calls inside it have finished with. If not, it's only watched. */
  readonly holdsLocks: boolean;
  readonly database?: Database;
  /** Whether it may be only a savepoint, which the transaction around it can still roll back. */
  readonly mayBeSavepoint?: boolean;
}

/** A database transaction, and the locks and records that wait for its end. */
export class Transaction {
  readonly holdsLocks: boolean;
  readonly database: Database | undefined;
  readonly mayBeSavepoint: boolean;
  readonly beganAt = nextStep();
  /** When it committed or rolled back. */
  settledAt = Infinity;
  isCommitted = false;
  /** Whether it can still keep a lock. It does so a little longer than it's unsettled. */
  isOpen = true;
  /** Whether a lock was tied to it by the code that started it; see `Mark`. */
  isStarterKnown = false;
  /** Whether it's known which connection it runs on. */
  hasConnection = false;
  /** By key. They would wait forever for a lock that this transaction keeps. */
  readonly waiters = new MultiMap<string, Waiter>();
  /** The running scopes that were acquired inside it. */
  readonly entered = new Set<LockScope>();
  /** The locks inside it that have ended after reading on another connection, with the SQL of those reads. */
  readonly releasedReaders: { readonly scope: LockScope; readonly reads: readonly string[] }[] = [];
  /** The locks whose loss must prevent the commit. */
  readonly requiredHolds = new Set<Hold>();
  /** A warning that is set to `'throw'`. It prevents the commit. */
  misuse: Error | undefined;
  private readonly byKey = new Map<string, LockScope[]>();
  private readonly rollbacks: { readonly from: number; readonly to: number }[] = [];
  private readonly records: (() => Promise<void>)[] = [];
  private ending: Promise<void> | undefined;

  constructor({ holdsLocks, database, mayBeSavepoint = false }: TransactionOptions) {
    this.holdsLocks = holdsLocks;
    this.database = database;
    this.mayBeSavepoint = mayBeSavepoint;
  }

  get isSettled(): boolean {
    return this.settledAt !== Infinity;
  }

  /** Takes over a scope, through which later calls re-enter the lock. */
  keep(scope: LockScope): void {
    const { text } = scope.hold.key;
    this.byKey.set(text, [...this.scopesOf(text), scope]);
    for (const waiter of this.waiters.of(text)) waiter.restart();
  }

  scopesOf(key: string): readonly LockScope[] {
    return this.byKey.get(key) ?? [];
  }

  *scopes(): Generator<LockScope> {
    for (const scopes of this.byKey.values()) yield* scopes;
  }

  /** Runs a step once the transaction has settled, before its locks end. The step must not reject. */
  whenSettled(record: () => Promise<void>): void {
    this.records.push(record);
  }

  /** Like {@link assertCanCommit}, but asks the store first. If it doesn't answer, the clock decides. */
  async verify(): Promise<void> {
    const required = [...this.scopes()].filter(({ hold }) => this.requiredHolds.has(hold));
    // A lease is never shortened, so this only asks.
    await Promise.allSettled(required.map(async ({ handle }) => handle.extend(1)));
    this.assertCanCommit();
  }

  /** @throws LockLostError if a lock that it needs was lost, or its {@link misuse}. */
  assertCanCommit(): void {
    for (const hold of this.requiredHolds) hold.throwIfLost();
    if (this.misuse) throw this.misuse;
  }

  /** The database has undone everything since a step. */
  rolledBackTo(from: number): void {
    this.rollbacks.push({ from, to: nextStep() });
  }

  hasRolledBack(step: number): boolean {
    return this.rollbacks.some(({ from, to }) => from < step && step < to);
  }

  /** Notes the outcome. Only the first call counts. */
  settle(isCommitted: boolean): void {
    if (this.isSettled) return;
    if (!isCommitted) this.rolledBackTo(this.beganAt);
    this.isCommitted = isCommitted;
    this.settledAt = nextStep();
  }

  /** Stores what waited for the outcome, then lets go of its locks. Without a commit so far, it counts as rolled back. */
  end(): Promise<void> | undefined {
    this.settle(false);
    // Most transactions never meet a lock.
    if (this.byKey.size > 0 || this.records.length > 0) this.ending ??= this.finish();
    else if (!this.ending) this.isOpen = false;
    return this.ending;
  }

  private async finish(): Promise<void> {
    if (this.records.length > 0) await Promise.all(this.records.splice(0).map(async (record) => record()));
    const scopes = [...this.scopes()];
    this.isOpen = false;
    this.byKey.clear();
    await Promise.all(scopes.map(async ({ handle }) => handle.release()));
  }
}
