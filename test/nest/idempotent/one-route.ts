import type { ServerResponse } from 'node:http';
import { applyDecorators, Controller, Post, Req, Res, UseInterceptors } from '@nestjs/common';
import type { NestInterceptor, Type } from '@nestjs/common';
import { IdempotentHandler } from 'nestjs-redis-lock';
import type { OperatorFunction } from 'rxjs';

/** The members of an Express or Fastify response that the tests use. */
export interface Reply {
  raw?: ServerResponse;
  status(code: number): Reply;
  header(name: string, value: string): Reply;
  redirect(url: string): void;
  send(body: unknown): Reply;
}

export type Handler = (reply: Reply, request: Record<string, unknown>) => unknown;

/** Creates a controller with an idempotent `POST /` that counts its runs. */
export function oneRoute(
  handler: Handler,
  below: MethodDecorator[] = [],
  above: MethodDecorator[] = [],
): Type & { runs: number } {
  @Controller()
  class Route {
    static runs = 0;

    @Post()
    @applyDecorators(...below, IdempotentHandler('route'), ...above)
    handle(@Res({ passthrough: true }) reply: Reply, @Req() request: Record<string, unknown>): unknown {
      Route.runs++;
      return handler(reply, request);
    }
  }
  return Route;
}

/** Creates an interceptor from one RxJS operator. */
export function piped<T>(operator: OperatorFunction<T, unknown>): MethodDecorator {
  const interceptor: NestInterceptor<T> = { intercept: (_, next) => next.handle().pipe(operator) };
  return UseInterceptors(interceptor);
}
