import { BaseExceptionFilter } from '@nestjs/core';
import { LockError } from '../shared/lock.errors.js';

/**
 * Adds `statusCode`, the deprecated alias of `httpStatus`, to all lock errors.
 *
 * Nest 11 sends the message of any error with a `statusCode` to the client, and ours contain the key. So the alias is
 * hidden from Nest's own filter. That takes a patch: no interceptor or filter of a module sees every error, and a client
 * from `createLockClient` has no module. The alias and its protection are installed together, so that a bundler can only
 * drop both.
 */
export function installStatusCode(): void {
  hideFromNest();
  defineDefault('statusCode', (error) => error.httpStatus);
  // For subclasses that only define `statusCode`.
  defineDefault('httpStatus', (error) => (definesStatusCode(error) ? error.statusCode : undefined));
  // Handlers that follow the package http-errors then don't send the message to the client.
  defineDefault('expose', () => false);
}

function hideFromNest(): void {
  const filter: { isHttpError: (error: unknown) => boolean } = BaseExceptionFilter.prototype;
  const { isHttpError } = filter;
  if (typeof isHttpError !== 'function') return;
  filter.isHttpError = function (error: unknown): boolean {
    const hasAlias = error instanceof LockError && !definesStatusCode(error);
    return !hasAlias && isHttpError.call(this, error);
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
