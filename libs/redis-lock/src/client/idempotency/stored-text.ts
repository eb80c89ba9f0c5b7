import { inspect } from 'node:util';
import { LockAnswerNotKeptError, type AnswerNotKeptReason } from '../../shared/answer-not-kept.error.js';
import { boundedJson, type TOO_LARGE } from '../../shared/bounded-json.js';
import { foreignDataError } from '../../store/store-errors.js';

/** The prefix of a stored text that gives the reason for a missing result. JSON never starts with this character. */
const NOT_KEPT = '!';

const REASONS: readonly AnswerNotKeptReason[] = ['tooLarge', 'notJson'];

/**
 * Serializes a result: as JSON, or as an empty string for undefined.
 * @throws TypeError that names the part of the result that JSON can't represent.
 */
export function toStoredText(value: unknown, maxBytes = Infinity): string | typeof TOO_LARGE {
  return boundedJson(value, maxBytes, assertJsonValue) ?? '';
}

/** Returns the text that is stored instead of a result that can't be stored. */
export function notStoredText(reason: AnswerNotKeptReason): string {
  return NOT_KEPT + reason;
}

/**
 * @throws LockAnswerNotKeptError if the result wasn't stored, LockUnavailableError if the text wasn't written by this
 * library.
 */
export function fromStoredText(text: string, key: string): unknown {
  if (text === '') return undefined;
  const reason = REASONS.find((each) => text === notStoredText(each));
  if (reason) throw new LockAnswerNotKeptError(key, reason);
  try {
    return JSON.parse(text);
  } catch (cause) {
    const what = `something else is stored at the result key of this idempotent call (the lock's key followed by ":answer")`;
    throw foreignDataError(key, what, cause);
  }
}

/** Throws for values that JSON would turn into null or {}, or would leave out. */
function assertJsonValue(name: string, original: unknown, value: unknown): void {
  const isLost =
    typeof value === 'function' ||
    typeof value === 'symbol' ||
    typeof value === 'bigint' ||
    (typeof value === 'number' && !Number.isFinite(value)) ||
    value instanceof Map ||
    value instanceof Set ||
    ArrayBuffer.isView(original);
  if (!isLost) return;
  throw new TypeError(
    `${name === '' ? 'it' : `"${name}"`} is ${inspect(original, { depth: 0, breakLength: Infinity })}`,
  );
}
