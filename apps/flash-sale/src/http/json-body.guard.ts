import type { IncomingMessage } from 'node:http';
import { BadRequestException, Injectable, type CanActivate, type ExecutionContext } from '@nestjs/common';

/** Refuses a body that isn't JSON. Validation would blame its fields, because a pipe can't see the content type. */
@Injectable()
export class JsonBodyGuard implements CanActivate {
  canActivate(context: ExecutionContext): boolean {
    const { headers, body } = context.switchToHttp().getRequest<IncomingMessage & { body?: unknown }>();
    if (body !== undefined && /json/i.test(headers['content-type'] ?? '')) return true;
    // A list, like the messages of a failed validation.
    throw new BadRequestException(['The body must be JSON, with the header Content-Type: application/json']);
  }
}
