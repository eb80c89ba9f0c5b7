export type Method = (...args: unknown[]) => unknown;

/** Runs in place of a method. */
export type Interceptor<Self = object> = (original: Method, self: Self, args: unknown[]) => unknown;

const intercepted = new WeakSet<Method>();

/** Replaces a method, once. It keeps its name, length and properties, and a test's mock stays what it is. */
export function intercept<Self>(owner: object, name: string, apply: Interceptor<Self>): void {
  const own = Object.getOwnPropertyDescriptor(owner, name);
  const original = (own?.value ?? Reflect.get(owner, name)) as Method | undefined;
  if (typeof original !== 'function' || 'mock' in original || intercepted.has(original)) return;
  const value = new Proxy(original, { apply });
  intercepted.add(value);
  Reflect.defineProperty(
    owner,
    name,
    own && 'value' in own ? { value } : { value, configurable: true, writable: true },
  );
}
