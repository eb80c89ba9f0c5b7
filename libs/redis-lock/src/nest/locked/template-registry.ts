import type { DecoratedMethod } from './decorated-method.js';

/** A key template exactly as it was passed to a decorator. */
export interface WrittenTemplate {
  readonly method: DecoratedMethod;
  readonly template: string;
  /** The name of the module's instance that it belongs to. */
  readonly instance: string | undefined;
}

const written = new WeakMap<object, WrittenTemplate[]>();

/** Records the templates of a key for the checks at startup, when the method has all of its decorators. */
export function addWrittenTemplates(method: DecoratedMethod, key: unknown, instance: string | undefined): void {
  const added = [key]
    .flat()
    .flatMap((template) => (typeof template === 'string' ? { method, template, instance } : []));
  written.set(method.target, [...writtenTemplatesOf(method.target), ...added]);
}

/** The templates on a prototype's own methods. */
export function writtenTemplatesOf(prototype: object): readonly WrittenTemplate[] {
  return written.get(prototype) ?? [];
}
