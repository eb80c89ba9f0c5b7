import {
  HttpException,
  type CallHandler,
  type ExecutionContext,
  type NestInterceptor,
  type Provider,
} from '@nestjs/common';
import { APP_INTERCEPTOR, ExternalContextCreator, HttpAdapterHost, ModulesContainer } from '@nestjs/core';
import type { Observable } from 'rxjs';
import { isLockError, LockTimeoutError, type LockError, type LockErrorCode } from '../../shared/lock.errors.js';
import { responseTo, completeResponse, HTTP_RESPONSES, type HttpAnswer, type HttpAnswers } from './error-responses.js';
import { InlineInterceptor, runInterceptorsInline, type Call } from './inline-interceptor.js';
import { IntrinsicException } from '../../compat/nest-10.js';

/** The HTTP response to a LockError, which is its `cause`. It never reveals the key. */
export class LockHttpException extends HttpException {
  /** @param answer the response from the option `http`; by default, the status of the error. */
  constructor(error: LockError, answer: HttpAnswer = {}) {
    const { status, message } = completeResponse(error, answer);
    super({ statusCode: status, error: error.code, message }, status, { cause: error });
    this.message = message;
  }
}

/** The GraphQL response to a LockError, which is its `cause`. It never reveals the key. */
export class LockGraphqlException extends IntrinsicException {
  /** Sent along with the message, for example `LOCK_BUSY` and 429. */
  readonly extensions: { readonly code: LockErrorCode; readonly statusCode: number };

  /** @param answer the response from the option `http`; by default, the status of the error. */
  constructor(error: LockError, answer: HttpAnswer = {}) {
    const { status, message } = completeResponse(error, answer);
    super(message, { cause: error });
    this.extensions = { code: error.code, statusCode: status };
  }
}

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

  override mapError(error: unknown, { type, args }: Call): unknown {
    if (!isLockError(error)) return error;
    const response = responseTo(error, this.responses);
    if (!response) return error;
    if (type === 'graphql') return new LockGraphqlException(error, response);
    if (error instanceof LockTimeoutError) this.setRetryAfter(args[1], error.waitedMs);
    return new LockHttpException(error, response);
  }

  private setRetryAfter(response: unknown, waitedMs: number): void {
    try {
      this.adapterHost.httpAdapter.setHeader(response, 'Retry-After', String(Math.max(1, Math.ceil(waitedMs / 1000))));
    } catch {
      // The response has begun, as an event stream's may have. The client must still get the lock error.
    }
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

function isAsyncGenerator(value: unknown): value is AsyncGenerator {
  return Object.prototype.toString.call(value) === '[object AsyncGenerator]';
}
