import { AsyncLocalStorage, executionAsyncResource } from 'node:async_hooks';
import { types } from 'node:util';

/** The locks that the running code is inside of, as frames; see `engine/holding/scope.ts`. */
export const asyncContext = new AsyncLocalStorage<object>();

/**
 * Whether the caller is in a context that {@link runOutsideContext} would leave. Where every lock passes, look first: a
 * function that is made anew each time costs as much as the rest of a step.
 */
export function isInContext(): boolean {
  return asyncContext.getStore() !== undefined;
}

/** Runs what must not belong to the caller's context: timers and sockets that outlive it. */
export function runOutsideContext<T>(work: () => T): T {
  // `exit` would turn context tracking off and on again.
  return asyncContext.getStore() ? asyncContext.run(undefined as never, work) : work();
}

/** Undoes what {@link enterContext} has done in this step, oldest first. */
const entered: (() => void)[] = [];

/** Sets the context for the rest of the caller's work, but not for the next event of the socket or timer it runs in. */
export function enterContext(context: object): void {
  // Before Node 24, `enterWith` leaves the context on that socket under this undocumented key, for the next request.
  const key = Reflect.get(asyncContext, 'kResourceStore') as symbol | undefined;
  const before = asyncContext.getStore();
  asyncContext.enterWith(context);
  const resource = key && (executionAsyncResource() as Record<symbol, unknown>);
  // A promise runs only once.
  if (!key || !resource || types.isPromise(resource)) return;
  const undo = (): void => {
    if (resource[key] === context) resource[key] = before;
  };
  if (entered.push(undo) > 1) return;
  void Promise.resolve().then(() => {
    for (const each of entered.splice(0).reverse()) each();
  });
}
