import {
  HttpException,
  Inject,
  Injectable,
  Optional,
  type CallHandler,
  type ExecutionContext,
  type NestInterceptor,
} from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { catchError, map, throwError, type Observable } from 'rxjs';
import { isLockError, LockTimeoutError, type LockError, type LockErrorCode } from '../../shared/lock.errors.js';
import { answerTo, completeAnswer, HTTP_ANSWERS, type HttpAnswer, type HttpAnswers } from './http-answers.js';
import { IntrinsicException } from '../../compat/nest-10.js';

/** The HTTP response to a LockError, which is its `cause`. It never reveals the key. */
export class LockHttpException extends HttpException {
  /** @param answer the response from the option `http`; by default, the status of the error. */
  constructor(error: LockError, answer: HttpAnswer = {}) {
    const { status, message } = completeAnswer(error, answer);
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
    const { status, message } = completeAnswer(error, answer);
    super(message, { cause: error });
    this.extensions = { code: error.code, statusCode: status };
  }
}

/**
 * Turns lock errors into HTTP and GraphQL responses. It's an interceptor rather than a filter, because a catch-all
 * filter of the application would run before any filter of a module. Errors that would be a 500 pass unchanged, and are
 * logged like any unexpected error.
 */
@Injectable()
export class LockHttpInterceptor implements NestInterceptor {
  constructor(
    @Optional() @Inject(HTTP_ANSWERS) private readonly answers: HttpAnswers | false = {},
    private readonly adapterHost: HttpAdapterHost,
  ) {}

  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const type = context.getType<string>();
    if (!this.answers || (type !== 'http' && type !== 'graphql')) return next.handle();
    return next.handle().pipe(
      map((value: unknown) => (isAsyncGenerator(value) ? this.streamOf(value, context) : value)),
      catchError((error: unknown) => throwError(() => this.answer(error, context))),
    );
  }

  /**
   * A locked generator only acquires its lock when Nest reads the first piece, after all interceptors have returned.
   */
  private async *streamOf(pieces: AsyncGenerator, context: ExecutionContext): AsyncGenerator {
    try {
      yield* pieces;
    } catch (error) {
      throw this.answer(error, context);
    }
  }

  private answer(error: unknown, context: ExecutionContext): unknown {
    const answer = isLockError(error) && this.answers ? answerTo(error, this.answers) : undefined;
    if (!answer) return error;
    if (context.getType<string>() === 'graphql') return new LockGraphqlException(error as LockError, answer);
    if (error instanceof LockTimeoutError) {
      const seconds = Math.max(1, Math.ceil(error.waitedMs / 1000));
      this.adapterHost.httpAdapter.setHeader(context.switchToHttp().getResponse(), 'Retry-After', String(seconds));
    }
    return new LockHttpException(error as LockError, answer);
  }
}

function isAsyncGenerator(value: unknown): value is AsyncGenerator {
  return Object.prototype.toString.call(value) === '[object AsyncGenerator]';
}
