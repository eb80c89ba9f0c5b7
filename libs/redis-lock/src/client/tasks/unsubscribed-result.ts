import { isProxy } from 'node:util/types';
import { isObject } from '../../shared/type-guards.js';
import type { Warnings } from '../../shared/warnings.js';

/** Logs if a task has resolved to an Observable, because no scheduler subscribes to it. */
export function warnIfUnsubscribed(warnings: Warnings, called: string, result: unknown): void {
  if (!isColdObservable(result)) return;
  const message = `${called} resolved to an Observable, whose work may never run. Return lastValueFrom(…).`;
  warnings.warn('OBSERVABLE_NOT_LOCKED', message, { once: called });
}

/** Goes by shape, because RxJS may not be installed. A strict proxy would throw, and a deep mock has any shape. */
function isColdObservable(value: unknown): boolean {
  if (!isObject(value) || isProxy(value) || !('lift' in value && 'subscribe' in value)) return false;
  // A Subject and the result of `client.emit()` need no subscriber, also behind a pipe.
  return !('next' in value || 'connect' in value) && (!value['source'] || isColdObservable(value['source']));
}
