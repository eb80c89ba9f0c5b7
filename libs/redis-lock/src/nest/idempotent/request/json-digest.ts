import { hash as hashOf } from 'node:crypto';
import { types } from 'node:util';
import { sortedJson } from './sorted-json.js';
import { TextHash } from './text-hash.js';
import { isObject, isPlain } from '../../../shared/type-guards.js';

/** An array or object that is being hashed. */
interface Level {
  readonly value: object;
  /** Undefined for an array. */
  readonly names: readonly string[] | undefined;
  readonly values: readonly unknown[];
  next: number;
}

/** Represents a typed array's elements as an array. A real array would take many times the memory. */
class Elements {
  constructor(readonly of: NodeJS.TypedArray) {}
}

/** Returns the equivalent of `[...iterable]` for {@link jsonDigest}, without copying a typed array. */
export function elementsOf(iterable: Iterable<unknown>): unknown {
  return types.isTypedArray(iterable) ? new Elements(iterable) : [...iterable];
}

/**
 * The SHA-256 of a value's JSON, with the fields of plain objects sorted. Stored responses contain it, so it must never
 * change. It doesn't recurse like `JSON.stringify`, because the client chooses how deep a body is nested.
 * @param onOpaque gets each value whose content JSON doesn't show, such as a `Map`.
 * @returns undefined if the value contains itself.
 */
export function jsonDigest(root: unknown, onOpaque: (value: object) => void): string | undefined {
  // For an ordinary body, this gives the same text much faster.
  const json = sortedJson(root);
  if (json !== undefined) return hashOf('sha256', json, 'base64url');
  const hash = new TextHash();
  const levels: Level[] = [];
  const ancestors = new Set<unknown>();
  const enter = (value: unknown): void => {
    if (!isObject(value) || isFlat(value)) hash.add(leafJson(value));
    else if (value instanceof Elements) addElements(hash, value.of);
    else if (types.isTypedArray(value)) {
      onOpaque(value);
      addFields(hash, value);
    } else {
      if (Symbol.toStringTag in value) onOpaque(value);
      hash.add(Array.isArray(value) ? '[' : '{');
      ancestors.add(value);
      levels.push(levelOf(value));
    }
  };
  enter(root);
  for (let level = levels.at(-1); level; level = levels.at(-1)) {
    const { value, names, values } = level;
    const index = level.next++;
    if (index === values.length) {
      hash.add(names ? '}' : ']');
      ancestors.delete(value);
      levels.pop();
    } else {
      if (ancestors.has(values[index])) return undefined;
      hash.add((index > 0 ? ',' : '') + (names ? `${JSON.stringify(names[index])}:` : ''));
      enter(values[index]);
    }
  }
  return hash.digest();
}

function leafJson(value: unknown): string {
  return typeof value === 'bigint' ? String(value) : (JSON.stringify(value) ?? 'null');
}

function addElements(hash: TextHash, array: NodeJS.TypedArray): void {
  hash.add('[');
  if (types.isUint8Array(array)) hash.addJoined(array);
  else for (let at = 0; at < array.length; at++) hash.add((at > 0 ? ',' : '') + leafJson(array[at]));
  hash.add(']');
}

/** In JSON, a typed array is an object with a field for each element. */
function addFields(hash: TextHash, array: NodeJS.TypedArray): void {
  hash.add('{');
  for (let at = 0; at < array.length; at++) hash.add(`${at > 0 ? ',' : ''}"${at}":${leafJson(array[at])}`);
  hash.add('}');
}

function levelOf(value: object): Level {
  if (Array.isArray(value)) return { value, names: undefined, values: value.map(toJson), next: 0 };
  const entries = Object.entries(value)
    .map(([name, each]) => [name, toJson(each)] as const)
    .filter(([, each]) => !['undefined', 'function', 'symbol'].includes(typeof each));
  if (isPlain(value)) entries.sort(([one], [other]) => (one < other ? -1 : 1));
  // An object lists its integer names first, in numeric order.
  const fields = Object.fromEntries(entries);
  return { value, names: Object.keys(fields), values: Object.values(fields), next: 0 };
}

function toJson(value: unknown): unknown {
  const source = value as { toJSON?: () => unknown };
  if (!isObject(value) || typeof source.toJSON !== 'function') return value;
  const isBuffer = Buffer.isBuffer(value) && source.toJSON === (Buffer.prototype as typeof source).toJSON;
  return isBuffer ? { type: 'Buffer', data: new Elements(value) } : source.toJSON();
}

/** An array of numbers is hashed in one step. */
function isFlat(value: object): boolean {
  return Array.isArray(value) && value.every((each) => typeof each === 'number');
}
