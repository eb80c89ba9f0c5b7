import { isRetryable, retry } from '../../engine/commands/retries.js';
import type { Hold } from '../../engine/holding/hold.js';
import type { LockEngine } from '../../engine/lock-engine.js';
import { backoffDelay } from '../../shared/backoff.js';
import { now } from '../../shared/clock.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import type { Warnings } from '../../shared/warnings.js';
import type { LockStore } from '../../store/lock-store.js';

const BACKOFF = { initialMs: 20, maxMs: 250 };

/** A text to store under a lock: an idempotent call's result, or a task's record. */
export interface RecordWrite {
  readonly hold: Hold;
  readonly text: string;
  readonly keepMs: number;
}

/** `lost`: the lock had ended before the write. `failed`: it ended while the store didn't take the write. */
export type WriteOutcome = 'stored' | 'lost' | 'failed';

/**
 * Stores a text, and resends it for as long as the lock is held.
 * @throws the errors for which `shouldResend` returns false.
 */
export function writeWhileHeld(
  engine: LockEngine,
  { hold, text, keepMs }: RecordWrite,
  shouldResend: (error: unknown) => boolean = isRetryable,
): Promise<WriteOutcome> {
  const { key, member, token } = hold.lease;
  let isKept: boolean | undefined;
  let hasFailed = false;
  // A reply counts even after its timeout, or a slow Redis would get the same text again and again.
  const keep = async ({ answers }: LockStore): Promise<void> => {
    const reply = await answers?.keep({ key, member, token, answer: text, keepMs });
    isKept ||= reply !== false;
  };
  const send = async (): Promise<WriteOutcome> => {
    if (isKept === undefined && !hold.checkLoss()) await engine.send(key, keep, true);
    if (isKept) return 'stored';
    hold.lose('taken');
    return hasFailed ? 'failed' : 'lost';
  };
  const nextDelayMs = (error: unknown, retries: number): number | undefined => {
    hasFailed = true;
    return shouldResend(error) ? backoffDelay(retries, BACKOFF) : undefined;
  };
  return retry(send, { nextDelayMs });
}

/**
 * Records work that has ended. Releasing the lock without that would let the work run again, so even a permanent error
 * is retried, until the lock is lost or `shutdown.drain` has passed.
 * @throws what a custom store throws instead of LockUnavailableError.
 */
export async function recordFinishedWork(
  engine: LockEngine,
  warnings: Warnings,
  write: RecordWrite,
): Promise<WriteOutcome> {
  const { hold } = write;
  const since = now();
  const onFailure = engine.lateWrites.watch(hold.key.text, 'record', since);
  const warn = (): void => {
    const what = `The work under the lock "${hold.key.text}" is done but not recorded, so it may run again`;
    warnings.warn('RESULT_NOT_RECORDED', `${what}: the lock ended before Redis confirmed the record.`);
  };
  // At the moment of the loss, because after a shutdown the process may exit before the next attempt.
  const unwatch = hold.checkLoss() ? undefined : hold.onLost(warn);
  const shouldResend = (error: unknown): boolean => {
    if (!(error instanceof LockUnavailableError)) return false;
    if (!hold.isLost) onFailure(error);
    if (engine.shutdown.hasOutlastedDrain(since)) hold.lose('shutdown');
    return true;
  };
  return writeWhileHeld(engine, write, shouldResend).finally(unwatch);
}
