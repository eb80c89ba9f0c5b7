import type { IncomingMessage } from 'node:http';
import { BadRequestException, Injectable } from '@nestjs/common';
import type { CallHandler, ExecutionContext, NestInterceptor } from '@nestjs/common';
import { catchError, type Observable } from 'rxjs';

/** Says so if an invalid body isn't JSON. Validation blames its fields, because a pipe can't see the content type. */
@Injectable()
export class JsonBodyInterceptor implements NestInterceptor {
  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const { headers, body } = context.switchToHttp().getRequest<IncomingMessage & { body?: unknown }>();
    if (body !== undefined && /json/i.test(headers['content-type'] ?? '')) return next.handle();
    return next.handle().pipe(
      catchError((error: unknown) => {
        if (!isFromValidation(error)) throw error;
        throw new BadRequestException(['The body must be JSON, with the header Content-Type: application/json']);
      }),
    );
  }
}

/** Only a failed validation has a list of messages. */
function isFromValidation(error: unknown): boolean {
  return error instanceof BadRequestException && Array.isArray((error.getResponse() as { message?: unknown }).message);
}
