// The test helpers load the decorators' code without Nest, so this file must not import it, as `discovery` does.

const prototypes = new WeakSet<object>();

let marks = 0;

/** Notes that a class has one of our decorators, so that the startup checks it and its subclasses. */
export function markDecorated(prototype: object): void {
  prototypes.add(prototype);
  marks++;
}

/** Whether a prototype is marked, or inherits from one that is. */
export function isDecorated(prototype: object | null): boolean {
  return prototype !== null && (prototypes.has(prototype) || isDecorated(Reflect.getPrototypeOf(prototype)));
}

/** How many decorators have been applied. An application may apply one as late as in a hook. */
export function countMarks(): number {
  return marks;
}
