import { types } from 'node:util';
import { isAwaitedBy } from '../../engine/holding/awaiter.js';
import { callerTransactions } from './context.js';
import type { Transaction } from './transaction.js';

/**
 * Passes on what the listeners of `emitAsync` return. If a listener is refused in the emitter's transaction, that
 * transaction can't commit, but Nest swallows the listener's error. So this throws it to the emitter, which might
 * otherwise go on to charge a card.
 */
export function withListenersRefusal(emit: () => unknown): unknown {
  const sound = callerTransactions().open.filter(({ database, orm, refusal }) => (database ?? orm) && !refusal);
  const results = emit();
  return sound.length > 0 && types.isPromise(results) ? unlessRefused(results, sound) : results;
}

async function unlessRefused(results: Promise<unknown>, transactions: readonly Transaction[]): Promise<unknown> {
  const value = await results;
  // Throw only if the transaction awaits the emitter. Otherwise, the rejection may be unhandled, and end the process.
  for (const { refusal, isSettled, awaiter } of transactions)
    if (refusal && !isSettled && isAwaitedBy(awaiter)) throw refusal;
  return value;
}
