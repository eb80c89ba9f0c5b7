import { Observable } from 'rxjs';

/** The last value of a handler. */
export class LastValue {
  constructor(readonly value: unknown) {}
}

/**
 * Marks the last value of an Observable that completes in the same turn, as one made from a promise or a plain value
 * does. All other values are passed on at once.
 */
export function markLastValue(source: Observable<unknown>): Observable<unknown> {
  return new Observable((subscriber) => {
    let buffered: { readonly value: unknown } | undefined;
    const flush = (): void => {
      const item = buffered;
      buffered = undefined;
      if (item) subscriber.next(item.value);
    };
    return source.subscribe({
      next: (value) => {
        flush();
        const current = { value };
        buffered = current;
        queueMicrotask(() => {
          if (buffered === current) flush();
        });
      },
      error: (error: unknown) => {
        flush();
        subscriber.error(error);
      },
      complete: () => {
        if (buffered) subscriber.next(new LastValue(buffered.value));
        buffered = undefined;
        subscriber.complete();
      },
    });
  });
}

/**
 * Delays the marked value until the source has completed. Some transports send each value as it arrives, so they would
 * respond before the lock is released, and before it's known whether the lock was lost.
 */
export function emitLastValueAtEnd(source: Observable<unknown>): Observable<unknown> {
  return new Observable((subscriber) => {
    let last: LastValue | undefined;
    return source.subscribe({
      next: (value) => {
        if (value instanceof LastValue) last = value;
        else subscriber.next(value);
      },
      error: (error: unknown) => subscriber.error(error),
      complete: () => {
        if (last) subscriber.next(last.value);
        subscriber.complete();
      },
    });
  });
}
