import type { IncomingMessage } from 'node:http';
import { Injectable } from '@nestjs/common';
import type { BadRequestException, CallHandler, ExecutionContext, NestInterceptor } from '@nestjs/common';
import { tap, type Observable } from 'rxjs';
import { failedValidations } from './strict-validation.pipe.js';

/** Says so if an invalid body isn't JSON. Validation blames its fields, because a pipe can't see the content type. */
@Injectable()
export class JsonBodyInterceptor implements NestInterceptor {
  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const { headers, body } = context.switchToHttp().getRequest<IncomingMessage & { body?: unknown }>();
    if (body !== undefined && /json/i.test(headers['content-type'] ?? '')) return next.handle();
    return next.handle().pipe(tap({ error: blameContentType }));
  }
}

/** Leaves other pipes' errors and other formats alone, because an app's filters may rely on their shape. */
function blameContentType(error: BadRequestException): void {
  if (!failedValidations.has(error)) return;
  const response = error.getResponse() as { message?: unknown };
  if (Array.isArray(response.message))
    Reflect.set(response, 'message', ['The body must be JSON, with the header Content-Type: application/json']);
}
