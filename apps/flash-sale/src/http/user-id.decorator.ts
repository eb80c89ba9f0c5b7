import type { IncomingMessage } from 'node:http';
import { createParamDecorator, type ExecutionContext } from '@nestjs/common';
import { PositiveIntPipe } from './positive-int.pipe.js';

const RequestHeader = createParamDecorator(
  (name: string, context: ExecutionContext) => context.switchToHttp().getRequest<IncomingMessage>().headers[name],
);

/**
 * The id of the requesting user. Anyone can forge this header, so a real app takes the user from its auth guard, both
 * here and in the key of `SeckillController.buyIntercepted`.
 */
export const UserId = (): ParameterDecorator => RequestHeader('x-user-id', PositiveIntPipe);
