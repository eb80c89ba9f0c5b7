import { backoffDelay } from '../../shared/backoff.js';
import { LockBusyError } from '../../shared/lock.errors.js';
import { time } from '../../shared/time.js';
import type { LockKey } from '../key/lock-key.js';
import type { LockRunner } from '../running/lock-runner.js';

const ROUNDS = 8;
const PAUSES = { initialMs: 20, maxMs: 500 };

/**
 * Makes a single attempt that all nodes make at the same moment. On Redlock, each may get a minority of the servers and
 * be told that the lock is busy. So a node that then finds it free tries again, after a random pause.
 */
export async function retryOnSplitVote<T>(locks: LockRunner, { text }: LockKey, acquire: () => Promise<T>): Promise<T> {
  for (let round = 0; ; round++) {
    try {
      return await acquire();
    } catch (error) {
      // A store that can be fair decides in one place.
      const mayBeSplit = error instanceof LockBusyError && locks.deps.store.unsupported?.includes('fair');
      if (!mayBeSplit || round === ROUNDS) throw error;
      if ((await locks.ask(text, async (store) => store.inspect(text))).status === 'held') throw error;
      await new Promise((resolve) => time.setTimeout(resolve, backoffDelay(round, PAUSES)));
    }
  }
}
