export type Method = (...args: unknown[]) => unknown;

/** Runs in place of a method. */
export type Interceptor<Self = object> = (original: Method, self: Self, args: unknown[]) => unknown;

const intercepted = new WeakSet<Method>();

let isActive = false;

/**
 * Lets the interceptors run. An app's constructors can bind a method before its options say whether to watch
 * transactions. So the methods are replaced first, and behave as before until this is called.
 */
export function activateInterceptors(): void {
  isActive = true;
}

/** Replaces a method, once. It keeps its name, length and properties, and a test's mock stays what it is. */
export function intercept<Self>(owner: object, name: string, interceptor: Interceptor<Self>): void {
  const original: unknown = Reflect.get(owner, name);
  if (typeof original === 'function' && !intercepted.has(original as Method) && !('mock' in original))
    interceptEvenMock(owner, name, interceptor);
}

/**
 * Like {@link intercept}, but also wraps a mock. Use it for a short-lived object such as a `tx`, where our wrapper
 * can't outlive the test's spy.
 */
export function interceptEvenMock<Self>(owner: object, name: string, interceptor: Interceptor<Self>): void {
  const own = Object.getOwnPropertyDescriptor(owner, name);
  const original = (own?.value ?? Reflect.get(owner, name)) as Method | undefined;
  if (typeof original !== 'function' || intercepted.has(original)) return;
  const value = new Proxy(original, new Handler(interceptor));
  intercepted.add(value);
  Reflect.defineProperty(
    owner,
    name,
    own && 'value' in own ? { value } : { value, configurable: true, writable: true },
  );
}

/**
 * The handler of the proxy. `apply` is a getter that returns the interceptor: a method would add a frame to the stack.
 */
class Handler<Self> {
  constructor(private readonly interceptor: Interceptor<Self>) {}

  get apply(): Interceptor<Self> | undefined {
    return isActive ? this.interceptor : undefined;
  }
}

/** The object in a value's chain of prototypes that has a member itself, or else the value. */
export function ownerOf(value: object, name: string): object {
  for (let each: object | null = value; each; each = Reflect.getPrototypeOf(each))
    if (Object.hasOwn(each, name)) return each;
  return value;
}
