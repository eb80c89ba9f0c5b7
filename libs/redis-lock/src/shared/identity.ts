const IDENTITY = Symbol('nestjs-redis-lock.identity');

/**
 * Returns the same reference for an object and all of its proxies: the one that was passed first. Nest's `instrument`
 * can wrap a provider in a new proxy for each of its tokens.
 */
export function identityOf<T extends object>(value: T): T {
  if (!Object.hasOwn(value, IDENTITY)) Reflect.defineProperty(value, IDENTITY, { value, configurable: true });
  return (Object.getOwnPropertyDescriptor(value, IDENTITY)?.value as T | undefined) ?? value;
}
