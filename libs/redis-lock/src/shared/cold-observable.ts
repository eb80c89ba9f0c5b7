import { isProxy } from 'node:util/types';
import { isObject } from './type-guards.js';

/**
 * Whether a value is an Observable whose work waits for a subscriber. Goes by shape, because RxJS may not be installed. A
 * strict proxy would throw, and a deep mock has any shape.
 */
export function isColdObservable(value: unknown): boolean {
  if (!isObject(value) || isProxy(value) || !('lift' in value && 'subscribe' in value)) return false;
  // A Subject and the result of `client.emit()` need no subscriber, also behind a pipe.
  return !('next' in value || 'connect' in value) && (!value['source'] || isColdObservable(value['source']));
}
