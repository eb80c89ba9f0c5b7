import type { ModulesContainer } from '@nestjs/core';
import { runAsEvent } from '../../engine/holding/scope-context.js';
import { isObject } from '../../shared/type-guards.js';
import { providersIn } from '../service/discovery.js';

/**
 * Makes the app's `EventEmitter2` and its CQRS `EventBus` mark the work that they start without awaiting it. The library
 * imports neither, so it knows them by their public methods.
 */
export function watchEmitters(modules: ModulesContainer): void {
  for (const [type, { instance }] of providersIn(modules)) {
    const has = (...names: string[]): boolean => names.every((name) => name in type.prototype);
    if (has('emit', 'emitAsync', 'onAny')) markEvents(instance, 'emit');
    // `publish` ends in this subject, unless a custom publisher calls the handlers itself, and so may await them.
    else if (has('publish', 'registerSagas', 'subject$')) markEvents(Reflect.get(Object(instance), 'subject$'), 'next');
  }
}

function markEvents(emitter: unknown, method: string): void {
  // A test may have put a mock there.
  if (!isObject(emitter) || Object.hasOwn(emitter, method) || !(method in emitter)) return;
  const prototype = Object.getPrototypeOf(emitter) as Record<string, (...args: unknown[]) => unknown>;
  function value(this: unknown, ...args: unknown[]): unknown {
    // The prototype's method is looked up for each call, so that a spy or a tracer that is installed later sees it.
    return runAsEvent(() => prototype[method]?.apply(this, args));
  }
  Reflect.defineProperty(emitter, method, { value, configurable: true, writable: true });
}
