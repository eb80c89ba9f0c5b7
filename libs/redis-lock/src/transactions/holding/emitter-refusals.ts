import { types } from 'node:util';
import { isAwaitedBy } from '../../engine/holding/awaiter.js';
import { callerTransactions } from './context.js';
import type { Transaction } from './transaction.js';

/**
 * Passes on what the listeners of `emitAsync` return. Nest swallows their errors. If one was a refusal, the emitter must
 * not go on to a charge, since its transaction can't commit.
 */
export function withListenersRefusal(emit: () => unknown): unknown {
  const sound = callerTransactions().open.filter(({ database, orm, refusal }) => (database ?? orm) && !refusal);
  const results = emit();
  return sound.length > 0 && types.isPromise(results) ? unlessRefused(results, sound) : results;
}

async function unlessRefused(results: Promise<unknown>, transactions: readonly Transaction[]): Promise<unknown> {
  const value = await results;
  // Only the transaction's own work is sure to handle the error. Anywhere else, it could end the process.
  for (const { refusal, isSettled, awaiter } of transactions)
    if (refusal && !isSettled && isAwaitedBy(awaiter)) throw refusal;
  return value;
}
