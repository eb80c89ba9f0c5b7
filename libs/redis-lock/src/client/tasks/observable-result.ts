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
 * @returns an Observable of its last value, so that a caller who subscribes doesn't repeat the work.
 */
export async function runObservable<T>(result: T): Promise<T> {
  const source = result as ObservableLike;
  let last: unknown[] = [];
  await new Promise<void>((complete, error) => {
    source.subscribe({ next: (value) => (last = [value]), error, complete });
  });
  return source.lift({
    call(subscriber) {
      for (const value of last) subscriber.next(value);
      subscriber.complete();
    },
  }) as T;
}
