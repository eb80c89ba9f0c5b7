// Values of `Temporal` are described and recognized by their tags. So an app's `lib` needn't have their types, and those
// of a polyfill count too.
import { isObject } from './type-guards.js';

/** A value of `Temporal`, such as a `Temporal.Instant`. */
export interface TemporalValue<Type extends string> {
  readonly [Symbol.toStringTag]: `Temporal.${Type}`;
  toString(options?: object): string;
}

/** The fields that the library reads. */
interface Fields {
  Duration: Record<`${'year' | 'month' | 'week' | 'day' | 'hour' | 'minute' | SecondUnit}s`, number>;
  Instant: { epochMilliseconds: number };
  PlainDate: object;
  PlainYearMonth: { calendarId: string };
  ZonedDateTime: object;
}

type SecondUnit = `${'' | 'milli' | 'micro' | 'nano'}second`;

/** Whether a value belongs to any type of `Temporal`. */
export function isAnyTemporal(value: unknown): value is TemporalValue<string> {
  const tag = tagOf(value);
  return typeof tag === 'string' && tag.startsWith('Temporal.');
}

/** Whether a value belongs to this type of `Temporal`. */
export function isTemporal<Type extends keyof Fields>(
  value: unknown,
  type: Type,
): value is TemporalValue<Type> & Fields[Type] {
  return isAnyTemporal(value) && tagOf(value) === `Temporal.${type}`;
}

function tagOf(value: unknown): unknown {
  return isObject(value) ? Reflect.get(value, Symbol.toStringTag) : undefined;
}
