import type { LockScope } from '../../engine/holding/lock-scope.js';
import { runningScopes } from '../../engine/holding/scope-context.js';
import { methodName, type DecoratedMethod } from './decorated-method.js';
import { ownMethodLocks, type LockedCall, type MethodLock } from './method-lock-registry.js';

/** The scopes whose method has started. A call inside one is another invocation, even of the same method. */
const started = new WeakSet<LockScope>();

/**
 * Keeps a method from starting if the lock of one of its upper decorators is lost during the wait for this one. Call it
 * before this lock is registered.
 */
export function unlessUpperLockIsLost({ target, name, qualifiedName }: DecoratedMethod, call: LockedCall): LockedCall {
  const declared = (): readonly MethodLock[] => ownMethodLocks(target).get(name) ?? [];
  const isLowest = !declared().some((lock) => lock.call);
  let isOnlyLock: boolean | undefined;
  return (locks, inner, args, self, prototype) => {
    // An override that inherits this lock may add a handler's.
    if (prototype === target && (isOnlyLock ??= declared().length === 1))
      return call(locks, inner, args, self, prototype);
    const names = new Set<string | undefined>([qualifiedName, methodName(self, name)]);
    const ownScopes = (): LockScope[] =>
      runningScopes().filter((scope) => names.has(scope.caller?.name) && !started.has(scope));
    const upper = ownScopes().filter(({ handle }) => !handle.toleratesLoss);
    const checked = (): unknown => {
      for (const { handle } of upper) if (handle.lost) throw handle.lost;
      if (isLowest) for (const scope of ownScopes()) started.add(scope);
      return inner();
    };
    return call(locks, checked, args, self, prototype);
  };
}
