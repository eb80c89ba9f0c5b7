import { parseDuration, RETENTION, type Duration } from '../../shared/duration.js';
import { assertKnownOptions, type Subject } from '../../shared/invalid-option.js';

/** Options for remembering fencing tokens. */
export interface FenceOptions {
  /**
   * How long to remember a key's highest fencing token after it was last seen. Once the token is forgotten, a late
   * request from a former lock holder is accepted. So choose a time longer than any sender can be paused.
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
