// Nest emits the messages of a client stream whether or not anyone has subscribed, so a method that waits for a lock
// would miss them.
import { types } from 'node:util';
import { Observable } from 'rxjs';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { isObject } from '../../shared/type-guards.js';

/** Whether `@GrpcStreamMethod` has been applied to a function. */
export function isGrpcStreamMethod(method: object): boolean {
  const patterns = [Reflect.getMetadata('microservices:pattern', method) as unknown].flat();
  return patterns.some((pattern) => isObject(pattern) && Reflect.get(pattern, 'streaming') === 'rx_stream');
}

/** Whether a value is the stream that such a method gets, or is piped from it. */
export function isGrpcStream(value: unknown): boolean {
  // A proxy that is revoked or strict throws when it's inspected.
  if (!isObject(value) || types.isProxy(value) || !(value instanceof Observable)) return false;
  return Object.hasOwn(value, 'drainBuffer') || isGrpcStream(Reflect.get(value, 'source'));
}

/** Creates the error for a lock on a client stream. */
export function grpcStreamError(method: string): LockArgumentError {
  return new LockArgumentError(
    `${method} would miss the gRPC messages that arrive while it waits for its lock. Lock a method that gets one ` +
      'message, or all of them from toArray().',
    method,
  );
}
