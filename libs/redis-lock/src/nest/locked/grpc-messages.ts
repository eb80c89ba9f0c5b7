import { defer, isObservable, Subject, type Observable } from 'rxjs';
import { time } from '../../shared/time.js';
import { isObject, isThenable } from '../../shared/type-guards.js';

/** What Nest passes to a `@GrpcStreamMethod`. It buffers the first messages until `drainBuffer`, which isn't documented. */
type GrpcMessages = Observable<unknown> & { drainBuffer(): void };

export function isGrpcMessages(value: unknown): value is GrpcMessages {
  return isObject(value) && Object.hasOwn(value, 'drainBuffer') && isObservable(value);
}

/**
 * Keeps the messages of a gRPC call until its locked method subscribes. Nest sends them as soon as the wrapper returns,
 * which may be long before it has the lock.
 * @param method calls the method with the stream to use instead.
 * @param locked runs its argument under the lock.
 */
export function keepingMessages(
  source: GrpcMessages,
  method: (messages: Observable<unknown>) => unknown,
  locked: (call: () => unknown) => unknown,
): unknown {
  const subject = new Subject<unknown>();
  let kept: (() => void)[] | undefined = [];
  let isReleasing = false;
  const pass = (emit: () => void): void => (kept ? void kept.push(emit) : emit());
  source.subscribe({
    next: (message) => pass(() => subject.next(message)),
    error: (error: unknown) => pass(() => subject.error(error)),
    complete: () => pass(() => subject.complete()),
  });
  source.drainBuffer();

  // A method may reply through a Subject that it has yet to return, and a promise of one resolves after the release.
  const flushSoon = (): void =>
    void time.setImmediate(() => {
      if (isReleasing || !subject.observed) return;
      for (const emit of kept ?? []) emit();
      kept = undefined;
    });
  const messages = defer(() => {
    flushSoon();
    return subject;
  });
  const result = locked(() => afterPromise(method(messages), () => (isReleasing = true)));
  return afterPromise(result, () => {
    isReleasing = false;
    flushSoon();
  });
}

function afterPromise(value: unknown, onSettled: () => void): unknown {
  return isThenable(value) ? Promise.resolve(value).finally(onSettled) : value;
}
