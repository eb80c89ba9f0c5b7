import type { TimeoutCause } from '../shared/holder-text.js';
import type { Warnings } from '../shared/warnings.js';
import { labelOf, type KeyName } from './common/key-name.js';
import type { Transaction } from './holding/transaction.js';
import type { LockRequest } from './waiting/request.js';

const REMEDY = 'Take the lock before the transaction begins: put @Locked above the outermost @Transactional.';

/** The callers that wait inside a database transaction. Each holds a connection, which the lock's holder may need. */
export class PoolWaiters {
  private readonly all = new Map<LockRequest, readonly Transaction[]>();

  constructor(private readonly warnings: Warnings) {}

  add(request: LockRequest, transactions: readonly Transaction[]): void {
    this.all.set(request, transactions);
  }

  delete(request: LockRequest): void {
    this.all.delete(request);
  }

  /** What they have to do with a timeout on a key. Warns if they hold a whole pool, which a 429 wouldn't show. */
  explain(key: KeyName): TimeoutCause | undefined {
    const onKey = new Set([...this.all].flatMap(([{ key: its }, all]) => (its.text === key.text ? all.slice(-1) : [])));
    const waiting = [...new Set([...this.all.values()].flat())];
    for (const database of new Set(waiting.map((each) => each.database))) {
      const { length } = waiting.filter((each) => each.database === database);
      // The last connection may be the holder's, which can need a second one.
      if (length < (database?.poolSize ?? Infinity) - 1) continue;
      const text =
        `Transactions that wait for a lock hold ${length} of the ${database?.poolSize} connections of the database pool, so a ` +
        `holder that needs one can't finish, and other queries stall. ${REMEDY}`;
      this.warnings.warn('POOL_EXHAUSTED', `Lock "${key.text}": ${text}`, { once: labelOf(key) });
      return { text, isCertain: true };
    }
    if (onKey.size === 0) return undefined;
    const who = onKey.size === 1 ? '1 waiter is inside a transaction' : `${onKey.size} waiters are inside transactions`;
    return {
      text: `${who}, holding database connections or rows that the holder may need. ${REMEDY}`,
      isCertain: false,
    };
  }
}
