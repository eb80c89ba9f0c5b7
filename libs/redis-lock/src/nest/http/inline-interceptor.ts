// Nest puts a handler behind a chain of Observables as soon as it has one interceptor, and adds a link for each further
// one. That costs a simple route a third more CPU time. No public API can see a handler's errors before the
// application's interceptors and filters do, so this file wraps the private method that builds the chain.
import type { CallHandler, ExecutionContext, NestInterceptor } from '@nestjs/common';
import { SSE_METADATA } from '@nestjs/common/constants.js';
import type { ExternalContextCreator } from '@nestjs/core';
import { catchError, from, isObservable, lastValueFrom, map, throwError, type Observable } from 'rxjs';

/** One call of a handler. */
export interface Call {
  /** As `ExecutionContext.getType` returns it. */
  readonly type: string | undefined;
  readonly args: readonly unknown[];
}

/** Nest's `InterceptorsConsumer`. */
interface Consumer {
  intercept: (
    this: Consumer,
    interceptors: readonly NestInterceptor[],
    args: unknown[],
    instance: object,
    callback: () => unknown,
    next: () => Promise<unknown>,
    type?: string,
  ) => Promise<unknown>;
}

/** Shared by all copies of the library in a process, because one copy's patch may meet the other's interceptor. */
const INLINE = Symbol.for('nestjs-redis-lock.inline-interceptor');

/**
 * An interceptor that only maps the values and errors that come back. It keeps its place among the other interceptors,
 * but needs no link in their chain, and no chain if it's the only one.
 */
export abstract class InlineInterceptor {
  readonly [INLINE] = true;

  /** Whether it maps anything for this type of handler. */
  abstract appliesTo(type: string | undefined): boolean;
  abstract mapValue(value: unknown, call: Call): unknown;
  abstract mapError(error: unknown, call: Call): unknown;

  /** Calls the rest of a chain, and maps what it emits. */
  interceptInline(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const type = context.getType<string>();
    return this.appliesTo(type) ? this.mapEmitted(next.handle(), { type, args: context.getArgs() }) : next.handle();
  }

  /** Maps the result of a handler or of a whole chain. */
  mapResult(result: Promise<unknown>, call: Call): Promise<unknown> {
    if (!this.appliesTo(call.type)) return result;
    return result.then(
      (value) => (isObservable(value) ? this.mapEmitted(from(value), call) : this.mapValue(value, call)),
      (error: unknown) => {
        throw this.mapError(error, call);
      },
    );
  }

  private mapEmitted(source: Observable<unknown>, call: Call): Observable<unknown> {
    return source.pipe(
      map((value) => this.mapValue(value, call)),
      catchError((error: unknown) => throwError(() => this.mapError(error, call))),
    );
  }
}

const PASS_THROUGH: NestInterceptor = { intercept: (_, next) => next.handle() };

const patches = new WeakMap<object, Promise<void>>();

/**
 * Takes each {@link InlineInterceptor} out of the chains that Nest builds; handlers without one aren't affected. If this
 * version of Nest works differently, it changes nothing, and Nest calls them like any interceptor.
 */
export async function runInterceptorsInline(contextCreator: ExternalContextCreator): Promise<void> {
  const consumer: unknown = Reflect.get(contextCreator, 'interceptorsConsumer');
  if (typeof consumer !== 'object' || consumer === null) return;
  // The router, the microservices and the gateways have instances of their own.
  const prototype = Object.getPrototypeOf(consumer) as Consumer;
  if (!patches.has(prototype)) patches.set(prototype, patchIfKnown(prototype, consumer as Consumer));
  await patches.get(prototype);
}

async function patchIfKnown(prototype: Consumer, consumer: Consumer): Promise<void> {
  const { intercept } = prototype;
  if (!(await worksAsKnown(intercept, consumer).catch(() => false))) return;
  prototype.intercept = function interceptInline(interceptors, args, ...rest): Promise<unknown> {
    const at = interceptors.findIndex(isInline);
    if (at === -1) return intercept.call(this, interceptors, args, ...rest);
    const inline = interceptors[at] as unknown as InlineInterceptor;
    // An event stream keeps its chain: behind one, it opens while the handler runs, and a plain result is an event.
    const outer = interceptors[at - 1] ?? (sendsEvents(rest[1]) ? PASS_THROUGH : undefined);
    const others = interceptors.slice(at + 1);
    if (outer) others.unshift(...interceptors.slice(0, Math.max(0, at - 1)), joined(outer, inline));
    const result = interceptInline.call(this, others, args, ...rest);
    return outer ? result : inline.mapResult(result, { type: rest[3], args });
  };
}

function isInline(interceptor: object): boolean {
  return (interceptor as Partial<InlineInterceptor>)[INLINE] === true;
}

/** Whether a handler has `@Sse()`. */
export function sendsEvents(handler: object): boolean {
  return Reflect.getMetadata(SSE_METADATA, handler) === true;
}

/** One link that does the work of two. */
function joined(outer: NestInterceptor, inline: InlineInterceptor): NestInterceptor {
  return {
    intercept: (context, next) => outer.intercept(context, { handle: () => inline.interceptInline(context, next) }),
  };
}

/** Tries the method with and without an interceptor. It may also reject. */
async function worksAsKnown(intercept: Consumer['intercept'], consumer: Consumer): Promise<boolean> {
  const handler = async (): Promise<string> => 'result';
  const run = (interceptors: NestInterceptor[]): Promise<unknown> =>
    intercept.call(consumer, interceptors, ['argument'], {}, handler, handler, 'probe').then((result) => result);
  const describe: NestInterceptor = {
    intercept: (context, next) =>
      next.handle().pipe(map((value: string) => [context.getType(), ...context.getArgs<string[]>(), value].join())),
  };
  const [plain, chained] = [await run([]), await run([describe])];
  return plain === 'result' && isObservable(chained) && (await lastValueFrom(chained)) === 'probe,argument,result';
}
