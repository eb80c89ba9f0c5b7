import { BaseExceptionFilter } from '@nestjs/core/exceptions/base-exception-filter.js';
import { LockError } from '../shared/lock.errors.js';

/** Errors whose `statusCode` is undefined for now. */
const hidden = new WeakSet<object>();

/**
 * Adds `statusCode`, the deprecated alias of `httpStatus`, to all lock errors.
 *
 * Nest 11 sends the message of any error with a `statusCode` to the client, and ours contain the key. So the alias is
 * hidden from Nest's own filter. That takes a patch: no interceptor or filter of a module sees every error, and a client
 * from `createLockClient` has no module. The alias and its protection are installed together, so that a bundler can only
 * drop both.
 */
export function installStatusCode(): void {
  hideFrom(BaseExceptionFilter.prototype, 'handleUnknownError');
  defineDefault('statusCode', (error) => (hidden.has(error) ? undefined : error.httpStatus));
  // For subclasses that only define `statusCode`.
  defineDefault('httpStatus', (error) => (definesStatusCode(error) ? error.statusCode : undefined));
  // Handlers that follow the package http-errors then keep the message to themselves.
  defineDefault('expose', () => false);
}

function hideFrom<Name extends string>(
  prototype: Record<Name, (error: never, ...rest: never[]) => unknown>,
  name: Name,
): void {
  const original = prototype[name];
  prototype[name] = function (this: unknown, error: unknown, ...rest: unknown[]): unknown {
    if (error instanceof LockError) hidden.add(error);
    return Reflect.apply(original, this, [error, ...rest]);
  };
}

/** Defines a property of all lock errors that an assignment or a subclass can replace. */
function defineDefault(name: string, read: (error: LockError) => unknown): void {
  Object.defineProperty(LockError.prototype, name, {
    configurable: true,
    get(this: LockError): unknown {
      return read(this);
    },
    set(this: LockError, value: unknown): void {
      Object.defineProperty(this, name, { value, configurable: true, enumerable: true, writable: true });
    },
  });
}

function definesStatusCode(object: object): boolean {
  if (object === LockError.prototype) return false;
  return Object.hasOwn(object, 'statusCode') || definesStatusCode(Object.getPrototypeOf(object) as object);
}
