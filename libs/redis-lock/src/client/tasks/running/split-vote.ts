import { retry } from '../../../engine/commands/retries.js';
import { backoffDelay } from '../../../shared/backoff.js';
import { COOLDOWN_HOLDER } from '../../../shared/holder-messages.js';
import { LockBusyError } from '../../../shared/lock.errors.js';
import type { LockKey } from '../../key/lock-key.js';
import type { LockRunner } from '../../running/lock-runner.js';

const MAX_RETRIES = 8;
const BACKOFF = { initialMs: 20, maxMs: 500 };

/**
 * Wraps an attempt that all nodes make at the same moment. On Redlock, that can cause a *split vote*: each node gets a
 * minority of the servers, so all nodes find the lock busy although none holds it. A node retries after a random delay
 * until a majority reports the same holder, or until it sees a cooldown, which proves that the task has run. If a tick
 * is due just before a run ends, a retry may therefore run that tick right afterwards, instead of skipping it.
 */
export function retryOnSplitVote<T>(locks: LockRunner, { text }: LockKey, acquire: () => Promise<T>): Promise<T> {
  return retry(acquire, {
    async nextDelayMs(error, retries) {
      const mayBeSplit = error instanceof LockBusyError && locks.deps.store.canSplitVote === true;
      if (!mayBeSplit || retries === MAX_RETRIES) return undefined;
      const state = await locks.callStore(text, async (store) => store.inspect(text));
      const isTaken = state.status === 'held' && (!state.isPresumed || state.holder === COOLDOWN_HOLDER);
      return isTaken ? undefined : backoffDelay(retries, BACKOFF);
    },
  });
}
