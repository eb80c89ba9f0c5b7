import { parseDuration, RETENTION, type Duration } from '../../shared/duration.js';
import { assertKnownOptions, type Subject } from '../../shared/invalid-option.js';

/** Options for remembering fencing tokens. */
export interface FenceOptions {
  /**
   * How long to remember the highest fencing token of a key after it was seen. Make it longer than any sender can be
   * paused.
   * @default '14d'
   */
  keep?: Duration;
}

/** @throws LockArgumentError */
export function resolveFenceOptions(options: FenceOptions, subject: Subject): { readonly keepMs: number } {
  assertKnownOptions(options, ['keep'], subject);
  const { keep = '14d' } = options;
  return { keepMs: parseDuration(keep, 'keep', subject, RETENTION) };
}
