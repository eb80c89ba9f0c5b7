import { RequestTimeoutException, UseInterceptors, type CallHandler } from '@nestjs/common';
import {
  concat,
  defer,
  firstValueFrom,
  from,
  ignoreElements,
  lastValueFrom,
  merge,
  mergeMap,
  of,
  retry,
  take,
  takeWhile,
  throwError,
  type Observable,
} from 'rxjs';

export type Intercept = (next: CallHandler) => Observable<unknown> | Promise<Observable<unknown>>;

export const nextTurn = async (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export function intercepted(intercept: Intercept): MethodDecorator {
  return UseInterceptors({ intercept: (_, next) => intercept(next) });
}

/** As a transaction does: it begins, calls the handler and commits. */
export async function inTransaction(next: CallHandler): Promise<unknown> {
  await nextTurn();
  const result: unknown = await lastValueFrom(next.handle());
  await nextTurn();
  return result;
}

/** A timeout that the test triggers. */
export function failOn(trigger: Observable<unknown>, source: Observable<unknown>): Observable<unknown> {
  const timeout = trigger.pipe(mergeMap(() => throwError(() => new RequestTimeoutException())));
  return merge(source, timeout).pipe(takeWhile(() => false, true));
}

/** The ways in which an interceptor can pass on the handler's result or error. */
export const PASSING: Record<string, Intercept> = {
  'returns the Observable': (next) => next.handle(),
  'returns a promise of the Observable': async (next) => nextTurn().then(() => next.handle()),
  'converts a promise': (next) => from(inTransaction(next)),
  'emits a promise': (next) => of(inTransaction(next)),
  'emits a lazy thenable': (next) =>
    // oxlint-disable-next-line unicorn/no-thenable
    of({ then: async (...callbacks: [() => void, () => void]) => inTransaction(next).then(...callbacks) }),
  'emits several values': (next) => concat(of('first'), next.handle()),
  'emits several promises': (next) => of(Promise.resolve('first'), inTransaction(next)),
  'takes the first value': (next) => next.handle().pipe(take(1)),
  'awaits the first value': async (next) => of(await firstValueFrom(next.handle())),
  'emits the result after no value': (next) => concat(next.handle().pipe(ignoreElements()), of('done')),
  retries: (next) => next.handle().pipe(retry(1)),
  'calls again': (next) => defer(() => next.handle()).pipe(retry(1)),
};
