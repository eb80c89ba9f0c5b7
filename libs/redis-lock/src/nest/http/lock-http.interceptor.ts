import type { CallHandler, ExecutionContext, NestInterceptor, Provider } from '@nestjs/common';
import { APP_INTERCEPTOR, ExternalContextCreator, HttpAdapterHost, ModulesContainer } from '@nestjs/core';
import type { Observable } from 'rxjs';
import { isLockError } from '../../shared/lock.errors.js';
import { isObject } from '../../shared/type-guards.js';
import { HTTP_RESPONSES, toException, type HttpAnswers } from './error-responses.js';
import { InlineInterceptor, runInterceptorsInline, type Call } from './inline-interceptor.js';

/** The global interceptor of an instance of the module. */
export const lockHttpProvider: Provider = {
  provide: APP_INTERCEPTOR,
  inject: [ModulesContainer, HttpAdapterHost, ExternalContextCreator, { token: HTTP_RESPONSES, optional: true }],
  useFactory: (
    modules: ModulesContainer,
    adapterHost: HttpAdapterHost,
    contextCreator: ExternalContextCreator,
    responses: HttpAnswers | false | undefined,
  ) => {
    // A named instance can't inject the option of an unnamed one that isn't global, and leaves the errors to that one.
    const isHidden = !responses && [...modules.values()].some(({ providers }) => providers.has(HTTP_RESPONSES));
    // Nest skips a provider that has no interceptor.
    if (responses === false || isHidden) return null;
    runInterceptorsInline(contextCreator);
    return new LockHttpInterceptor(responses ?? {}, adapterHost);
  },
};

/**
 * Turns lock errors into HTTP and GraphQL responses. It's an interceptor rather than a filter, because a catch-all
 * filter of the application would run before any filter of a module. Errors that would be a 500 pass unchanged, and are
 * logged like any unexpected error.
 */
class LockHttpInterceptor extends InlineInterceptor implements NestInterceptor {
  constructor(
    private readonly responses: HttpAnswers,
    private readonly adapterHost: HttpAdapterHost,
  ) {
    super();
  }

  /** Nest only calls this if the interceptor can't run inline. The responses are the same. */
  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    return this.interceptInline(context, next);
  }

  override appliesTo(type: string | undefined): boolean {
    return type === 'http' || type === 'graphql';
  }

  override mapValue(value: unknown, call: Call): unknown {
    return isAsyncGenerator(value) ? this.mapStreamErrors(value, call) : value;
  }

  override mapError(error: unknown, call: Call): unknown {
    // `await using` wraps the block's error if a lock fails the cleanup too. As with `run`, the work's own error wins.
    if (isSuppressedError(error) && isFromLocks(error.error)) return this.mapError(error.suppressed, call);
    if (!isLockError(error)) return error;
    const { type, args } = call;
    return toException(error, this.responses, type, (name, value) =>
      this.adapterHost.httpAdapter.setHeader(args[1], name, value),
    );
  }

  /**
   * A locked generator only acquires its lock when Nest reads the first chunk, after all interceptors have returned. It's
   * patched rather than wrapped, because closing a wrapper that was never read wouldn't close the generator.
   */
  private mapStreamErrors(chunks: AsyncGenerator, call: Call): AsyncGenerator {
    const next = chunks.next.bind(chunks);
    chunks.next = async (...args) =>
      next(...args).catch((error: unknown) => {
        throw this.mapError(error, call);
      });
    return chunks;
  }
}

/** It may come from another realm, as under Jest, so `instanceof` would miss it. */
function isSuppressedError(value: unknown): value is SuppressedError {
  return isObject(value) && Reflect.get(value, 'name') === 'SuppressedError';
}

/** An `AsyncDisposableStack` with several lost locks nests their errors. */
function isFromLocks(error: unknown): boolean {
  return isSuppressedError(error) ? isFromLocks(error.error) && isFromLocks(error.suppressed) : isLockError(error);
}

function isAsyncGenerator(value: unknown): value is AsyncGenerator {
  return Object.prototype.toString.call(value) === '[object AsyncGenerator]';
}
