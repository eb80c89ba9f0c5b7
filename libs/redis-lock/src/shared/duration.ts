import ms from 'ms';
import { numberFromText } from './env-values.js';
import { throwInvalidOption, type Subject } from './invalid-option.js';

type Unit = 'ms' | 's' | 'm' | 'h' | 'd';

/** A duration: milliseconds as a number, or a string such as `'500ms'`, `'10s'`, `'5m'` or `'1.5 h'`. */
export type Duration = number | `${number}${Unit}` | `${number} ${Unit}`;

/** The longest duration, in ms: 24.8 days, the longest timer that Node can set. */
export const MAX_DURATION_MS = 2 ** 31 - 1;

export interface DurationRule {
  /** The smallest value, in ms. */
  readonly min: number;
  /** Whether `Infinity` is allowed. */
  readonly infinite?: boolean;
  /** The largest value, in ms; by default, {@link MAX_DURATION_MS}. */
  readonly max?: number;
}

/** The rule for how long a store keeps a value. No timer waits for that, so it may be up to 100 years. */
export const RETENTION: DurationRule = { min: 1, max: 36_525 * 86_400_000 };

/**
 * Parses a duration into whole milliseconds, rounded up.
 * @throws LockArgumentError that names the option and its subject.
 */
export function parseDuration(value: unknown, option: string, subject: Subject, rule: DurationRule): number {
  const { max = MAX_DURATION_MS } = rule;
  const parsed = toMs(numberFromText(value));
  if (parsed === Infinity && rule.infinite) return Infinity;
  if (parsed === undefined || !Number.isFinite(parsed) || parsed < rule.min || parsed > max) {
    const forms = `in milliseconds or as a string such as '500ms', '10s' or '5m'${rule.infinite ? ', or Infinity' : ''}`;
    throwInvalidOption(option, value, `a duration from ${rule.min} ms to ${max} ms, ${forms}`, subject);
  }
  return Math.ceil(parsed);
}

function toMs(value: unknown): number | undefined {
  if (typeof value === 'number') return value;
  if (typeof value !== 'string' || value.length > 100 || value.trim() === '') return undefined;
  return ms(value.trim() as ms.StringValue);
}
