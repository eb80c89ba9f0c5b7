import { Readable } from 'node:stream';
import { isObservable, Observable, Subject } from 'rxjs';
import { time } from '../../shared/time.js';
import { isObject, isThenable } from '../../shared/type-guards.js';

/** What Nest passes to a `@GrpcStreamMethod`. It buffers the first messages until `drainBuffer`, which isn't documented. */
type GrpcMessages = Observable<unknown> & { drainBuffer(): void };

/**
 * Finds the messages of a gRPC call among the arguments of a method that could miss some: the handler, whose third
 * argument is the call, or a method that returns a stream. While the handler awaits any other, Nest buffers them.
 */
export function findGrpcMessages(args: readonly unknown[], returnsStream: boolean): GrpcMessages | undefined {
  return returnsStream || args[2] instanceof Readable ? args.find(isGrpcMessages) : undefined;
}

function isGrpcMessages(value: unknown): value is GrpcMessages {
  return isObject(value) && Object.hasOwn(value, 'drainBuffer') && isObservable(value);
}

/**
 * Keeps the messages of a gRPC call until its locked method subscribes. Nest sends them as soon as the wrapper returns,
 * which may be long before it has the lock.
 *
 * As in Nest, they also wait for an async method to resolve, unless it calls `drainBuffer`: it may reply through a
 * Subject that nobody listens to until then.
 */
export class KeptMessages extends Observable<unknown> {
  private readonly subject = new Subject<unknown>();
  private kept: (() => void)[] | undefined = [];
  private isDrained = false;
  /** The locked calls whose promises are pending, one for each decorator. */
  private readonly calls = new Set<{ hasMethodEnded: boolean }>();

  private constructor(source: GrpcMessages) {
    super((subscriber) => {
      this.flushSoon();
      return this.subject.subscribe(subscriber);
    });
    const pass = (emit: () => void): void => (this.kept ? void this.kept.push(emit) : emit());
    source.subscribe({
      next: (message) => pass(() => this.subject.next(message)),
      error: (error: unknown) => pass(() => this.subject.error(error)),
      complete: () => pass(() => this.subject.complete()),
    });
    source.drainBuffer();
  }

  static of(source: GrpcMessages): KeptMessages {
    return source instanceof KeptMessages ? source : new KeptMessages(source);
  }

  readonly drainBuffer = (): void => {
    this.isDrained = true;
    this.flushSoon();
  };

  /** @param locked runs its argument under the lock. */
  during(locked: (method: () => unknown) => unknown, method: () => unknown): unknown {
    const call = { hasMethodEnded: false };
    const result = locked(() => afterPromise(method(), () => (call.hasMethodEnded = true)));
    if (isThenable(result)) this.calls.add(call);
    return afterPromise(result, () => {
      this.calls.delete(call);
      this.flushSoon();
    });
  }

  private flushSoon(): void {
    time.setImmediate(() => {
      const mustWait = [...this.calls].some(({ hasMethodEnded }) => hasMethodEnded || !this.isDrained);
      if (mustWait || !this.subject.observed) return;
      for (const emit of this.kept ?? []) emit();
      this.kept = undefined;
    });
  }
}

function afterPromise(value: unknown, onSettled: () => void): unknown {
  return isThenable(value) ? Promise.resolve(value).finally(onSettled) : value;
}
