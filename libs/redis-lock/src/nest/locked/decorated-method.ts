import 'reflect-metadata';
import { LockArgumentError } from '../../shared/lock.errors.js';

export type Method = (this: object, ...args: never[]) => unknown;

/** A method with one of this library's decorators. */
export interface DecoratedMethod {
  /** `@Locked` */
  readonly decorator: string;
  /** The prototype that the method belongs to. */
  readonly target: object;
  readonly name: PropertyKey;
  readonly descriptor: PropertyDescriptor;
  /** The method as written, without this library's wrappers. */
  readonly original: Method;
  /** `OrderService.buy` */
  readonly qualifiedName: string;
  /** `@Locked on OrderService.buy`, for messages. */
  readonly where: string;
}

/**
 * Describes the method that a decorator is on.
 * @throws LockArgumentError if the decorator is on something else.
 */
export function decoratedMethod(
  decorator: string,
  target: object,
  name: PropertyKey,
  descriptor: PropertyDescriptor | undefined,
): DecoratedMethod {
  const qualifiedName = methodName(target, name);
  const where = formatLocation(decorator, target, name);
  if (typeof target === 'function') {
    throw new LockArgumentError(
      `${where}: static methods are not supported, because Nest cannot inject into them; use LockService.`,
      where,
    );
  }
  if (typeof descriptor?.value !== 'function' || name === 'constructor') {
    throw new LockArgumentError(`${where}: it can only decorate a method.`, where);
  }
  return { decorator, target, name, descriptor, original: unwrapped(descriptor.value as Method), qualifiedName, where };
}

/** `@Locked on OrderService.buy`, for messages. */
export function formatLocation(decorator: string, owner: object, name: PropertyKey): string {
  return `${decorator} on ${methodName(owner, name)}`;
}

/** `OrderService.buy`, for the class, its prototype or an instance. */
export function methodName(owner: object, name: PropertyKey): string {
  return `${className(owner)}.${String(name)}`;
}

export function className(owner: object): string {
  return typeof owner === 'function' ? owner.name : owner.constructor.name;
}

/** Wrapper → the method that it wraps. */
const originals = new WeakMap<object, Method>();

function unwrapped(method: Method): Method {
  const original = originals.get(method);
  return original ? unwrapped(original) : method;
}

/** Makes a wrapper pass for the method that it wraps, with the same name, length and metadata. */
export function copyIdentity(wrapper: Method, original: Method): Method {
  for (const key of Reflect.ownKeys(original)) {
    if (key === 'prototype' || key === 'arguments' || key === 'caller') continue;
    const property = Object.getOwnPropertyDescriptor(original, key);
    if (property) Object.defineProperty(wrapper, key, property);
  }
  for (const key of Reflect.getOwnMetadataKeys(original) as unknown[]) {
    Reflect.defineMetadata(key, Reflect.getOwnMetadata(key, original), wrapper);
  }
  originals.set(wrapper, original);
  return wrapper;
}
