import type { Type } from '@nestjs/common';
import { methodName } from '../locked/decorated-method.js';
import { lockDefaultsOf } from '../locked/lock-defaults.decorator.js';
import { methodLocksOf, templatesOf } from '../locked/method-lock-registry.js';

interface Method {
  readonly type: Type;
  readonly name: PropertyKey;
}

/** Returns a warning for each key template that several `@Idempotent` methods of one module instance share. */
export function duplicateKeyWarnings(classes: Iterable<Type>, instance: string | undefined): string[] {
  const byTemplate = new Map<string, Method[]>();
  for (const type of classes) {
    for (const [name, locks] of methodLocksOf(type)) {
      const own = locks.filter((lock) => lock.decorator === '@Idempotent' && lock.instance === instance);
      for (const template of own.flatMap((lock) => templatesOf(lock, lockDefaultsOf(type)))) {
        const methods = byTemplate.get(template) ?? [];
        const isKnown = methods.some((other) => other.name === name && isSameHierarchy(other.type, type));
        if (!isKnown) byTemplate.set(template, [...methods, { type, name }]);
      }
    }
  }
  return [...byTemplate]
    .filter(([, methods]) => methods.length > 1)
    .map(
      ([template, methods]) =>
        `${methods.map(({ type, name }) => methodName(type, name)).join(' and ')} share the @Idempotent key ` +
        `"${template}": once one has run, the others return its result without running. Put the operation into ` +
        'each key, as in "charge:<id>" and "refund:<id>". A shared key is safe only if the same ID never reaches ' +
        'two of these methods, as with one handler per type of event.',
    );
}

/** A method and its override are one operation. */
function isSameHierarchy(one: Type, other: Type): boolean {
  return one === other || one.prototype instanceof other || other.prototype instanceof one;
}
