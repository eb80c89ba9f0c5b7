import type { TimeoutCause } from '../../shared/holder-messages.js';
import type { Warnings } from '../../shared/warnings.js';
import { MultiMap } from '../../shared/multi-map.js';
import { labelOf, type KeyName } from '../../engine/model/key-name.js';
import { DEFAULT_POOL_SIZE, type Database, type Transaction } from './transaction.js';
import { HOW_TO_LOCK_FIRST } from './warnings.js';
import type { RetainerRequest } from '../../engine/holding/retainer.js';

const LOCK_FIRST = `Take the lock before the transaction begins: ${HOW_TO_LOCK_FIRST}`;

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
   */
  explainTimeout(key: KeyName): TimeoutCause | undefined {
    const onKey = this.byKey.get(key.text);
    for (const database of this.byDatabase.keys()) {
      const { size: length } = this.byDatabase.of(database);
      // All but one counts as full: the holder's transaction may have the last connection, and need a second one.
      if (length < (database?.poolSize ?? Infinity) - 1) continue;
      const text =
        `Transactions that wait for a lock hold ${length} of the ${database?.poolSize} connections of the database pool, so a ` +
        `holder that needs one can't finish, and other queries stall. ${LOCK_FIRST}`;
      this.warnings.warn('POOL_EXHAUSTED', `Lock "${key.text}": ${text}`, { once: labelOf(key) });
      return { text, isCertain: true };
    }
    if (!onKey) return undefined;
    const who = onKey.size === 1 ? '1 waiter is inside a transaction' : `${onKey.size} waiters are inside transactions`;
    const text = `${who}, holding database connections or rows that the holder may need. ${LOCK_FIRST}`;
    // Only TypeORM tells the size of its pool. With another ORM, any waiter inside a transaction is worth a warning.
    if (
      [...onKey.keys()].some(
        ({ hidesStatements, database }) => hidesStatements && this.byDatabase.of(database).size > 1,
      )
    ) {
      const message = `Lock "${key.text}": a call timed out, and the database pool may be full. ${text}`;
      this.warnings.warn('POOL_EXHAUSTED', message, { once: labelOf(key) });
    }
    return { text, isCertain: false };
  }
}
