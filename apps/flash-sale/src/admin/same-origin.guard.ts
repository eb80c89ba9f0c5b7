import type { IncomingMessage } from 'node:http';
import { ForbiddenException, Injectable, type CanActivate, type ExecutionContext } from '@nestjs/common';

/**
 * Allows only requests from the app's own pages. Another site can send requests too, and the browser would add the
 * password. Browsers send `Sec-Fetch-Site` only over HTTPS and to localhost.
 */
@Injectable()
export class SameOriginGuard implements CanActivate {
  canActivate(context: ExecutionContext): boolean {
    const { headers } = context.switchToHttp().getRequest<IncomingMessage>();
    if (headers['sec-fetch-site'] === 'same-origin') return true;
    throw new ForbiddenException('Only the page itself may do that, over HTTPS or on this machine');
  }
}
