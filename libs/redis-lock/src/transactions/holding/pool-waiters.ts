import type { TimeoutCause } from '../../shared/holder-messages.js';
import type { Warnings } from '../../shared/warnings.js';
import { MultiMap } from '../../shared/multi-map.js';
import { labelOf, type KeyName } from '../../engine/model/key-name.js';
import { DEFAULT_POOL_SIZE, type Database, type Transaction } from './transaction.js';
import { LOCK_FIRST } from './warnings.js';
import type { RetainerRequest } from '../../engine/holding/retainer.js';

/** The callers that wait inside a database transaction. Each holds a connection, which the lock's holder may need. */
export class PoolWaiters {
  private readonly byTransaction = new MultiMap<Transaction, RetainerRequest>();
  private readonly byDatabase = new MultiMap<Database | undefined, Transaction>();
  private readonly byKey = new Map<string, MultiMap<Transaction, RetainerRequest>>();

  constructor(private readonly warnings: Warnings) {}

  add(request: RetainerRequest, transactions: readonly Transaction[]): void {
    for (const transaction of transactions) {
      this.byTransaction.add(transaction, request);
      this.byDatabase.add(transaction.database, transaction);
    }
    const onKey = this.byKey.get(request.key.text) ?? new MultiMap();
    this.byKey.set(request.key.text, onKey);
    for (const innermost of transactions.slice(-1)) onKey.add(innermost, request);
  }

  delete(request: RetainerRequest, transactions: readonly Transaction[]): void {
    const onKey = this.byKey.get(request.key.text);
    for (const transaction of transactions) {
      this.byTransaction.delete(transaction, request);
      if (this.byTransaction.of(transaction).size === 0) this.byDatabase.delete(transaction.database, transaction);
      onKey?.delete(transaction, request);
    }
    if (onKey?.size === 0) this.byKey.delete(request.key.text);
  }

  /** Whether half of a database's pool is left if one more of these callers waits. */
  hasRoomIn(database: Database | undefined): boolean {
    return this.byDatabase.of(database).size < (database?.poolSize ?? DEFAULT_POOL_SIZE) / 2;
  }

  /**
   * Explains how these callers may have caused a timeout on a key. If they may hold a whole pool, it also logs a
   * warning: over HTTP, the timeout is only a 429, and nobody would see its message.
   * @param isHeldHere whether the holder is known to be in this process. Any other has a pool of its own.
   */
  explainTimeout(key: KeyName, isHeldHere: boolean): TimeoutCause | undefined {
    const warn = (text: string): void =>
      this.warnings.warn('POOL_EXHAUSTED', `Lock "${key.text}": a call timed out. ${text}`, { once: labelOf(key) });
    for (const database of this.byDatabase.keys()) {
      const { size } = this.byDatabase.of(database);
      // All but one counts as full: the holder's transaction may have the last connection, and need a second one.
      if (size < (database?.poolSize ?? Infinity) - 1 || (size === 1 && !isHeldHere)) continue;
      const text =
        `Transactions that wait for a lock hold ${size} of the ${database?.poolSize} connections of the database ` +
        "pool, so other queries in this process can stall, including the queries of the lock's holder. " +
        LOCK_FIRST;
      warn(text);
      return { text, isCertain: isHeldHere, isLogged: true };
    }
    const onKey = this.byKey.get(key.text);
    if (!onKey) return undefined;
    // Only TypeORM tells the size of its pool. With another ORM, two waiting transactions are worth a warning.
    const unseen = [...onKey.keys()].find(({ hidesStatements }) => hidesStatements);
    const count = unseen ? this.countLike(unseen) : 0;
    if (count > 1) {
      warn(
        `${count} transactions in this process were waiting for locks, each with a database connection. If they ` +
          `occupy the whole pool, the lock's holder can't get a connection. ${LOCK_FIRST}`,
      );
    }
    const who = onKey.size === 1 ? '1 waiter is inside a transaction' : `${onKey.size} waiters are inside transactions`;
    const text = `${who}, holding database connections or rows that the holder may need. ${LOCK_FIRST}`;
    return { text, isCertain: false, isLogged: count > 1 };
  }

  /** Counts the waiting transactions of one ORM. A caller that is inside several counts for the innermost only. */
  private countLike({ database }: Transaction): number {
    const innermost = new Set(this.byKey.values().flatMap((onKey) => [...onKey.keys()]));
    return [...innermost].filter((each) => each.hidesStatements && each.database === database).length;
  }
}
