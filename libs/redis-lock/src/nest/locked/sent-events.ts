import { types } from 'node:util';
import { defaultIfEmpty, Observable, type Connectable } from 'rxjs';

/** Whether a result is that of a microservice client's `emit()`, which sends its event without a subscriber. */
function isSentEvent(result: unknown): result is Connectable<unknown> {
  return !types.isProxy(result) && result instanceof Observable && 'connect' in result;
}

/**
 * A sent event may complete while its lock is being released. Nest would then find no value, and respond with a 500, so
 * this gives it one. Other results are returned unchanged.
 */
export function withValueIfSent<T>(result: T): T {
  if (!isSentEvent(result)) return result;
  return Object.assign(result.pipe(defaultIfEmpty(undefined)), { connect: () => result.connect() }) as T;
}
