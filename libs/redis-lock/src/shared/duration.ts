import ms from 'ms';
import { numberFromText } from './env-values.js';
import { throwInvalidOption, type Subject } from './invalid-option.js';
import { isAnyTemporal, isTemporal, type TemporalValue } from './temporal.js';

type Unit = 'ms' | 's' | 'm' | 'h' | 'd';

/**
 * A duration: milliseconds as a number, a string such as `'500ms'`, `'10s'`, `'5m'` or `'1.5 h'`, or a
 * `Temporal.Duration` without months or years. A day has 24 hours.
 */
export type Duration = number | `${number}${Unit}` | `${number} ${Unit}` | TemporalValue<'Duration'>;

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
    const forms = isAnyTemporal(value)
      ? 'such as a Temporal.Duration in days or hours, but not in months or years'
      : `in milliseconds or as a string such as '500ms', '10s' or '5m'${rule.infinite ? ', or Infinity' : ''}`;
    throwInvalidOption(option, value, `a duration from ${rule.min} ms to ${max} ms, ${forms}`, subject);
  }
  return Math.ceil(parsed);
}

function toMs(value: unknown): number | undefined {
  if (typeof value === 'number') return value;
  if (typeof value !== 'string') return temporalToMs(value);
  if (value.length > 100 || value.trim() === '') return undefined;
  return ms(value.trim() as ms.StringValue);
}

/** Months and years have no fixed length. `total()` would refuse weeks too. */
function temporalToMs(value: unknown): number | undefined {
  if (!isTemporal(value, 'Duration') || value.years !== 0 || value.months !== 0) return undefined;
  const hours = (value.weeks * 7 + value.days) * 24 + value.hours;
  const seconds = (hours * 60 + value.minutes) * 60 + value.seconds;
  return seconds * 1_000 + value.milliseconds + (value.microseconds * 1_000 + value.nanoseconds) / 1e6;
}
