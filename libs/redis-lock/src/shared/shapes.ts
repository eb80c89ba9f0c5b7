// Any Redis client may publish anything, so a message is checked down to its leaves before it's used.

/** Whether a parsed JSON value has the expected type. */
export type Shape = (value: unknown) => boolean;

export const isText: Shape = (value) => typeof value === 'string';

export const isFlag: Shape = (value) => typeof value === 'boolean';

/** The largest number that a `Date` can represent. */
const MAX_TIME = 8.64e15;

export function isTime(value: unknown): value is number {
  return typeof value === 'number' && Math.abs(value) <= MAX_TIME;
}

/** A count or a duration. Neither is ever larger than a time. */
export const isNumber: Shape = isTime;

export function optional(shape: Shape): Shape {
  return (value) => value === undefined || shape(value);
}

export function oneOf(values: readonly unknown[]): Shape {
  return (value) => values.includes(value);
}

export function listOf(shape: Shape, maxLength: number): Shape {
  return (value) => Array.isArray(value) && value.length <= maxLength && value.every(shape);
}

/** An object with any number of fields of the same shape. */
export function recordOf(shape: Shape, isName: (name: string) => boolean = isText): Shape {
  return (value) => isObject(value) && Object.keys(value).every((name) => isName(name) && shape(value[name]));
}

/** An object with these fields. It may have others, which a later release may add. */
export function objectOf<T>(fields: Readonly<Record<keyof T, Shape>>): Shape {
  const entries = Object.entries<Shape>(fields);
  return (value) => isObject(value) && entries.every(([name, shape]) => shape(value[name]));
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
