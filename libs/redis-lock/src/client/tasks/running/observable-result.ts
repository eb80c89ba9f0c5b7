/** The part of an RxJS Observable that a run needs. RxJS may not be installed. */
interface ObservableLike {
  subscribe(observer: Observer): unknown;
  lift(operator: { call(subscriber: Observer): void }): unknown;
}

interface Observer {
  next(value: unknown): void;
  error(error: unknown): void;
  complete(): void;
}

/**
 * Runs a cold Observable that a task has resolved to, because no scheduler subscribes to it.
 * @param keepsAll false keeps only the last value, so that a long stream doesn't fill the memory.
 * @returns an Observable of its values, so that a caller who subscribes doesn't repeat the work.
 */
export async function runObservable<T>(result: T, keepsAll: boolean): Promise<T> {
  const source = result as ObservableLike;
  const values: unknown[] = [];
  await new Promise<void>((complete, error) => {
    source.subscribe({ next: (value) => (values[keepsAll ? values.length : 0] = value), error, complete });
  });
  return source.lift({
    call(subscriber) {
      for (const value of values) subscriber.next(value);
      subscriber.complete();
    },
  }) as T;
}
