// The values of JavaScript and Node that JSON changes, or can't represent.
import { types } from 'node:util';
import { isObject } from '../../shared/type-guards.js';

/** The name of a value's type, and what its JSON lacks. This is stored. A node that doesn't know the name gets the JSON. */
export type LostValue = string | readonly [name: string, ...details: unknown[]];

/** Gives a value back. */
export type Restorer = (json: never, ...details: never[]) => unknown;

interface TemporalClass {
  readonly prototype: object;
  from(text: string, options?: { offset: string }): { with(fields: object): unknown };
}

const SMALL_UNITS = ['milliseconds', 'microseconds', 'nanoseconds'] as const;

// `Buffer.from` would allocate the `length` of a damaged object.
const bytesOf = (text: unknown): Buffer => Buffer.from(String(text), 'base64');

const RESTORERS = new Map<string, Restorer>(
  Object.entries({
    undefined: () => undefined,
    URL: (text: string) => new URL(text),
    bigint: (json: string, digits = json) => BigInt(digits),
    // A further stand-in needs a new prefix of the stored text, or older nodes would take it for data.
    number: (text: string) => Number(text),
    Map: (entries: [unknown, unknown][]) => new Map(entries),
    Set: (members: unknown[]) => new Set(members),
    Buffer: bytesOf,
    Uint8Array: (text: unknown) => new Uint8Array(bytesOf(text)),
  }),
);

/**
 * Returns the type of a value that has no JSON, and what is stored in its place.
 * @param reserve gets the length of a collection before it's copied, and throws if that is too much.
 */
export function standInFor(value: unknown, reserve: (bytes: number) => void): [LostValue, unknown] | undefined {
  if (typeof value === 'bigint' || typeof value === 'number') return [typeof value, String(value)];
  if (!isObject(value)) return undefined;
  // A subclass would lose its behaviour.
  const name = Reflect.getPrototypeOf(value)?.constructor.name ?? '';
  if (types.isUint8Array(value) && (name === 'Buffer' || name === 'Uint8Array'))
    return [name, Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64')];
  if (!(types.isMap(value) && name === 'Map') && !(types.isSet(value) && name === 'Set')) return undefined;
  const collection = value as Set<unknown>;
  reserve(collection.size);
  return [name, [...collection]];
}

/** Returns the type of a value whose `toJSON` has given a primitive, if it can be made from that. */
export function builtInTypeOf(value: bigint | object, json: unknown): LostValue | undefined {
  // The app has given it that method, whose number may have lost digits.
  if (typeof value === 'bigint') return json === String(value) ? 'bigint' : ['bigint', String(value)];
  const [name, prototype] = [String(Reflect.get(value, Symbol.toStringTag)), Reflect.getPrototypeOf(value)];
  const isBuiltIn = prototype === URL.prototype || prototype === temporalClass(name)?.prototype;
  if (!isBuiltIn || json !== (value as URL).toString()) return undefined;
  // The text of a duration turns 1,500 ms into 1.5 s.
  const duration = value as Record<string, number>;
  if (name !== 'Temporal.Duration' || SMALL_UNITS.every((unit) => Math.abs(duration[unit] ?? 0) < 1_000)) return name;
  return [name, Object.fromEntries(['seconds', ...SMALL_UNITS].map((unit) => [unit, duration[unit]]))];
}

export function builtInRestorerOf(name: string): Restorer | undefined {
  const type = temporalClass(name);
  if (!type) return RESTORERS.get(name);
  return (text: string, fields?: object) => {
    try {
      return fields ? type.from(text).with(fields) : type.from(text);
    } catch {
      // This node has other rules for the time zone, so keep the instant.
      return type.from(text, { offset: 'use' });
    }
  };
}

function temporalClass(name: string): TemporalClass | undefined {
  const [, short = ''] = /^Temporal\.([A-Z]\w+)$/u.exec(name) ?? [];
  const { Temporal } = globalThis as { Temporal?: object };
  return Temporal && (Reflect.get(Temporal, short) as TemporalClass | undefined);
}
