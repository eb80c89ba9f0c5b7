import type { IncomingMessage } from 'node:http';
import { createParamDecorator, type ExecutionContext } from '@nestjs/common';
import { parsePositiveInt } from './positive-int.pipe.js';

/**
 * The id of the requesting user. Anyone can forge this header, so a real app takes the user from its auth guard, both
 * here and in the key of `SeckillController.buyIntercepted`.
 *
 * @throws BadRequestException
 */
export function userIdOf(context: ExecutionContext): number {
  const { headers } = context.switchToHttp().getRequest<IncomingMessage>();
  return parsePositiveInt(headers['x-user-id'], 'x-user-id', 'Send this header, or click Authorize at /api');
}

/** Passes the result of `userIdOf` to a handler. */
export const UserId = createParamDecorator((_: unknown, context: ExecutionContext) => userIdOf(context));
