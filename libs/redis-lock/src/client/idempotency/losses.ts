// What JSON does to one value of a result, and how a repeat undoes that.
import { types } from 'node:util';
import { withoutContents } from '../../shared/invalid-option.js';
import { isObject, isPlain } from '../../shared/type-guards.js';
import { builtInRestorerOf, builtInTypeOf, standInFor, type LostValue } from './built-in-values.js';
import { classRestorerOf, lostClassOf, type LostClass } from './lost-classes.js';
import { packageRestorerOf, packageTypeOf } from './package-values.js';

/** What JSON loses of one part of a result. This is stored. */
export type LostType = LostValue | LostClass;

export interface Loss {
  readonly type?: LostType | undefined;
  /** What is stored instead of its JSON. */
  readonly json?: unknown;
  /** Whether that only stands in for the value, so that a node which doesn't know the type must not return it. */
  readonly isStandIn?: true;
  /** Whether a repeat gets something else, such as a string or an object without the class. */
  readonly isChanged?: boolean;
}

const DATE: Loss = { type: 'date' };
const UNDEFINED: Loss = { type: 'undefined' };
const CHANGED: Loss = { isChanged: true };

/**
 * Describes a value that isn't plain data, apart from its fields.
 * @param json the result of the value's `toJSON`, or else the value.
 * @param reserve gets a lower bound of the bytes that something needs, and throws if that is too much.
 * @throws TypeError if it can't be stored. A function never is: what holds one is often a client or its error, with a
 * password or a token.
 */
export function lossOf(name: string, value: unknown, json: unknown, reserve: (bytes: number) => void): Loss {
  if (value === undefined) return UNDEFINED;
  if (types.isDate(value)) return isTextOfDate(json, value) ? DATE : CHANGED;
  if (!hasJson(json) || ArrayBuffer.isView(value)) {
    const [type, standIn] =
      (Object.is(json, value) || ArrayBuffer.isView(value) ? standInFor(value, reserve) : undefined) ?? [];
    if (!type) throw new TypeError(`${name === '' ? 'it' : `"${name}"`} is ${withoutContents(value)}`);
    return { type, json: standIn, isStandIn: true };
  }
  if (json === undefined) return CHANGED;
  if (isObject(json)) return isObject(value) ? lossOfObject(value, json) : CHANGED;
  const type = builtInTypeOf(value as object, json) ?? packageTypeOf(value as object, json);
  return type ? { type } : CHANGED;
}

function lossOfObject(value: object, json: object): Loss {
  if (Array.isArray(value) || isPlain(value)) return CHANGED;
  const type = lostClassOf(value, json);
  return { type, json: publicFieldsOfQuery(value), isChanged: type?.base?.isInherited !== false };
}

/** The result of a query of `pg`, which Drizzle and Knex pass on, also holds the functions that have parsed its rows. */
function publicFieldsOfQuery(value: object): object | undefined {
  const names = ['command', 'rowCount', 'oid', 'rows', 'fields'];
  const isResult = names.every((name) => Object.hasOwn(value, name)) && value.constructor.name === 'Result';
  return isResult ? Object.fromEntries(names.map((name) => [name, Reflect.get(value, name)])) : undefined;
}

/** A date with another `toJSON` may have lost its zone. Parsing its text is quicker than formatting it again. */
function isTextOfDate(json: unknown, date: Date): boolean {
  if (typeof json !== 'string') return json === null;
  return json.at(-5) === '.' && json.endsWith('Z') && Date.parse(json) === date.getTime();
}

/** False for what JSON would turn into null or {}, leave out or refuse. */
function hasJson(value: unknown): boolean {
  if (isObject(value))
    return !(value instanceof Map || value instanceof Set || types.isMap(value) || types.isSet(value));
  return typeof value === 'number' ? Number.isFinite(value) : !['function', 'symbol', 'bigint'].includes(typeof value);
}

/**
 * Returns the function that gives the parts of one type back what they have lost, or undefined if this node can't.
 * @param refuse throws for a member that can't be restored, once it's read.
 */
export function restorerOf(type: LostType, refuse: (what: string) => never): ((json: unknown) => unknown) | undefined {
  if (type === 'date') return (json) => new Date((json as string | null) ?? NaN);
  if (isPlain(type)) return classRestorerOf(type, refuse);
  const [name, ...details] = [type].flat() as [string, never, ...never[]];
  const restorer = builtInRestorerOf(name) ?? packageRestorerOf(name, details[0]);
  return restorer && ((json) => restorer(json as never, ...details));
}
