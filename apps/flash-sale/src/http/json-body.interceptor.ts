import type { IncomingMessage } from 'node:http';
import { BadRequestException, Injectable } from '@nestjs/common';
import type { CallHandler, ExecutionContext, NestInterceptor } from '@nestjs/common';
import { tap, type Observable } from 'rxjs';

/** Says so if an invalid body isn't JSON. Validation blames its fields, because a pipe can't see the content type. */
@Injectable()
export class JsonBodyInterceptor implements NestInterceptor {
  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const { headers, body } = context.switchToHttp().getRequest<IncomingMessage & { body?: unknown }>();
    if (body !== undefined && /json/i.test(headers['content-type'] ?? '')) return next.handle();
    return next.handle().pipe(tap({ error: blameContentType }));
  }
}

/** Rewords a failed validation, which is the only 400 with a list of messages. The error keeps its class and fields. */
function blameContentType(error: unknown): void {
  if (!(error instanceof BadRequestException)) return;
  const response = error.getResponse() as { message?: unknown };
  if (!Array.isArray(response.message) || typeof response.message[0] !== 'string') return;
  const message = ['The body must be JSON, with the header Content-Type: application/json'];
  // A copy, because an app may use one response object for all its errors.
  Object.assign(error, { response: { ...response, message } });
}
