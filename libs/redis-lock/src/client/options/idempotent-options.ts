import { parseDuration, RETENTION, type Duration } from '../../shared/duration.js';
import type { AccessOptions, LockOptions } from './lock-options.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { METHOD_SETTINGS } from './lock-settings.js';
import { assertAllowedAt } from './option-table.js';
import { throwInvalidOption, assertOptionsObject, type Subject } from '../../shared/invalid-option.js';

/** Options of an idempotent call: those of its lock, and how its result is stored. */
export interface IdempotentOptions extends AccessOptions {
  /**
   * How long the result stays stored, up to 100 years. After that, a call with the same key runs the work again.
   * - Choose a time longer than your callers keep retrying.
   * - If the key names a period, such as a date, choose a time longer than that period. A local day can have 25 hours.
   * - Write the unit, as in `'1h'`. A number that looks like seconds, such as 3600, causes an error.
   * @default '24h'
   */
  keep?: Duration;
  /**
   * The size of the largest result that is stored, up to 16 MiB. It counts the bytes of the result's JSON, or of an
   * HTTP response's body. The type information for dates and class instances is stored in addition.
   *
   * If a result is larger, the call that did the work still returns it, and logs a warning. Later calls with that key
   * don't run the work, and throw LockAnswerNotKeptError.
   *
   * Until `keep` has passed, each stored result can take up this much memory in Redis, and each HTTP response twice as
   * much.
   * @default 65,536
   */
  maxBytes?: number;
}

/** How a result is stored, validated. */
export interface ResultSettings {
  readonly keepMs: number;
  readonly maxBytes: number;
}

/** The options that a plain lock doesn't have. */
export const RESULT_OPTION_NAMES = ['keep', 'maxBytes'];

const DEFAULT_KEEP_MS = 86_400_000;

/** API responses are a few KiB. A million results of this size would exceed the memory of most servers. */
export const DEFAULT_MAX_BYTES = 65_536;

const MAX_BYTES_LIMIT = 16_777_216;

type SplitOptions = ResultSettings & { readonly lockOptions: LockOptions };

/** A decorated method passes the same options with each call. */
const ofMethods = new WeakMap<IdempotentOptions, SplitOptions>();

/**
 * Validates how the result is stored, and separates those options from the ones of the lock.
 * @throws LockArgumentError
 */
export function splitIdempotentOptions(subject: Subject, options: IdempotentOptions = {}): SplitOptions {
  const known = ofMethods.get(options);
  if (known) return known;
  assertOptionsObject(options, subject);
  const { keep = DEFAULT_KEEP_MS, maxBytes = DEFAULT_MAX_BYTES, ...lockOptions } = options;
  // A rest leaves out what is hidden.
  if (METHOD_SETTINGS in options) Reflect.set(lockOptions, METHOD_SETTINGS, options[METHOD_SETTINGS]);
  assertAllowedAt(lockOptions, 'idempotent', subject);
  if (!Number.isSafeInteger(maxBytes) || maxBytes < 1 || maxBytes > MAX_BYTES_LIMIT) {
    throwInvalidOption('maxBytes', maxBytes, `a whole number from 1 to ${MAX_BYTES_LIMIT}`, subject);
  }
  const split = { keepMs: parseDuration(keep, 'keep', subject, RETENTION), maxBytes, lockOptions };
  if (METHOD_SETTINGS in options) ofMethods.set(options, split);
  return split;
}

/** @throws LockArgumentError for several keys. */
export function assertSingleKey(key: unknown, where: string): void {
  if (!Array.isArray(key)) return;
  throw new LockArgumentError(
    `${where}: only one key is allowed, because the result is stored under it. Lock other keys inside the call, ` +
      'with "run" or @Locked.',
    where,
  );
}
