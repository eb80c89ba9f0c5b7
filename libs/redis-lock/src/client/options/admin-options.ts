import { processName } from '../../shared/process-name.js';
import { throwInvalidOption, assertKnownOptions, type Subject } from '../../shared/invalid-option.js';

/** Options for listing locks. */
export interface ListOptions {
  /**
   * A pattern that the keys must match, such as `order:*`. `*` stands for any text, and `?` for one character. The
   * pattern can have up to 2,048 characters.
   * @default '*'
   */
  match?: string;
  /**
   * The maximum number of locks on a page, from 1 to 1,000.
   * @default 100
   */
  limit?: number;
  /** The cursor of the previous page; leave it out for the first page. */
  cursor?: string | undefined;
}

/** Options of `forceRelease`. */
export interface ForceReleaseOptions {
  /**
   * The ID of a single holder or waiter to remove, as `inspect` reports it in `member`. By default, all holders lose
   * the lock.
   */
  member?: string;
  /**
   * The operator's name, for logs and errors.
   * @default `<hostname>-<pid>` of this process
   */
  by?: string;
}

const LIST: Subject = { label: 'list', key: 'list' };

/** The maximum number of locks on a page. */
const MAX_PAGE_SIZE = 1_000;

/** Twice the longest key. Matching costs up to the product of both lengths, for each key. */
const MAX_PATTERN_LENGTH = 2_048;

/** @throws LockArgumentError */
export function resolveListOptions(options: ListOptions): { match: string; limit: number; cursor: string | undefined } {
  assertKnownOptions(options, ['match', 'limit', 'cursor'], LIST);
  const { match = '*', limit = 100, cursor } = options;
  if (typeof match !== 'string' || match === '')
    throwInvalidOption('match', match, "a pattern such as 'order:*'", LIST);
  if (match.length > MAX_PATTERN_LENGTH) {
    throwInvalidOption('match', `${match.slice(0, 40)}…`, `at most ${MAX_PATTERN_LENGTH} characters long`, LIST);
  }
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_PAGE_SIZE) {
    throwInvalidOption('limit', limit, `a whole number from 1 to ${MAX_PAGE_SIZE}`, LIST);
  }
  if (cursor !== undefined && typeof cursor !== 'string')
    throwInvalidOption('cursor', cursor, 'the cursor of an earlier page', LIST);
  return { match, limit, cursor };
}

/** @throws LockArgumentError */
export function resolveForceOptions(options: ForceReleaseOptions, subject: Subject): { member?: string; by: string } {
  assertKnownOptions(options, ['member', 'by'], subject);
  const { member, by = processName() } = options;
  if (typeof by !== 'string' || by === '' || !by.isWellFormed())
    throwInvalidOption('by', by, 'a name that identifies the caller', subject);
  if (member === undefined) return { by };
  if (typeof member !== 'string' || !/^\S+$/.test(member))
    throwInvalidOption('member', member, 'a member returned by "inspect"', subject);
  return { member, by };
}
