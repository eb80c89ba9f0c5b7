import { checkCoalesce, throwCoalesceNeedsOneKey } from '../../client/options/coalesce-options.js';
import type { RunOptions } from '../../client/options/lock-options.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import type { ReturnKind } from './invoke-locked.js';

/** @throws LockArgumentError if the calls of a method can't share a run. */
export function checkCoalescedMethod(key: unknown, options: RunOptions, kind: ReturnKind, where: string): void {
  checkCoalesce(options, where);
  if (Array.isArray(key)) throwCoalesceNeedsOneKey(where);
  if (kind === 'promise') return;
  throw new LockArgumentError(
    `${where}: option "coalesce" needs a method that returns a promise, because a caller that joins a stream would ` +
      'miss its first items.',
    where,
  );
}

/**
 * Returns a function that identifies the method behind a call: two calls get the same object if they may share a run.
 * Instances of one class share runs, because a request-scoped provider has a new instance for each call. Subclasses
 * don't share with each other, and an override doesn't share with the method that it overrides.
 */
export function methodIdentities(): (self: object, prototype: object) => object {
  const byClass = new WeakMap<object, Map<object, object>>();
  return ({ constructor }, prototype) =>
    byClass.getOrInsertComputed(constructor, () => new Map()).getOrInsert(prototype, {});
}
