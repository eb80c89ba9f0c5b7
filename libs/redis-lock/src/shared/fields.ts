import { types } from 'node:util';
import { isObject } from './type-guards.js';

/** The values of an object's own fields. It runs no getter, which could throw or load something. A list has no fields. */
export function fieldsOf(owner: unknown): unknown[] {
  if (!isObject(owner) || Array.isArray(owner) || ArrayBuffer.isView(owner)) return [];
  return Reflect.ownKeys(owner).map((name) => Object.getOwnPropertyDescriptor(owner, name)?.value as unknown);
}

/** What a call is handed: its arguments, and their fields. It runs no trap of a proxy. */
export function withFields(args: readonly unknown[]): unknown[] {
  return args.flatMap((arg) => (types.isProxy(arg) ? [arg] : [arg, ...fieldsOf(arg)]));
}
