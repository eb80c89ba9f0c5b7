import type { IncomingMessage } from 'node:http';
import { applyDecorators, Injectable, UseInterceptors } from '@nestjs/common';
import type { CallHandler, ExecutionContext, NestInterceptor } from '@nestjs/common';
import { ApiServiceUnavailableResponse } from '@nestjs/swagger';
import type { Observable } from 'rxjs';
import { OutageException, UnknownOutcomeException, type Server } from './outage.exception.js';
import { ServerWatch } from './server-watch.js';

/** Makes a route respond with 503 when one of these servers fails. Put it below `@LockedHandler`, so that it runs first. */
export function Needs(...servers: Server[]): MethodDecorator {
  @Injectable()
  class OutageInterceptor implements NestInterceptor {
    constructor(private readonly watch: ServerWatch) {}

    intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
      const { method } = context.switchToHttp().getRequest<IncomingMessage>();
      const onFailure = method === 'GET' ? OutageException : UnknownOutcomeException;
      return this.watch.whileUp(servers, () => next.handle(), onFailure);
    }
  }
  const description = `${servers.join(' or ').replace('or The', 'or the')} doesn't answer.`;
  return applyDecorators(UseInterceptors(OutageInterceptor), ApiServiceUnavailableResponse({ description }));
}
