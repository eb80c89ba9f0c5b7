const TRUE = /^(true|yes|on|1)$/i;
const FALSE = /^(false|no|off|0)$/i;
/** Whole numbers only: `1.000` is one in some countries and a thousand in others. */
const NUMBER = /^(-?\d+|Infinity)$/;

/** Returns the boolean that a string from the environment stands for. Any other value is returned as it is. */
export function flagFromText<Value>(value: Value): Value | boolean {
  if (typeof value !== 'string') return value;
  if (TRUE.test(value.trim())) return true;
  return FALSE.test(value.trim()) ? false : value;
}

/** Returns the number that a string from the environment stands for. Any other value is returned as it is. */
export function numberFromText<Value>(value: Value): Value | number {
  return typeof value === 'string' && NUMBER.test(value.trim()) ? Number(value) : value;
}

/** A value, or the string from the environment that stands for it. `& {}` keeps an editor's suggestions. */
export type OrText<Value> = Value | (string & {});

/** Options whose values may be strings. */
export type WithText<Options> = { [Name in keyof Options]: OrText<Options[Name]> | undefined };
