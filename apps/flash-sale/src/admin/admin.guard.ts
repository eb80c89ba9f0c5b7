import type { IncomingMessage } from 'node:http';
import {
  ForbiddenException,
  Injectable,
  UnauthorizedException,
  type CanActivate,
  type ExecutionContext,
} from '@nestjs/common';
import { AppConfig } from '../config/app-config.js';
import { hasPassword, isFromThisMachine } from './admin-access.js';

/** A response of Express or Fastify. */
interface HttpResponse {
  header(name: string, value: string): unknown;
}

/**
 * Requires ADMIN_PASSWORD, which browsers prompt for and then send with every request of the page. If no password is
 * set, it allows only local requests. Use HTTPS, because basic authentication sends the password in clear text.
 */
@Injectable()
export class AdminGuard implements CanActivate {
  constructor(private readonly config: AppConfig) {}

  canActivate(context: ExecutionContext): boolean {
    const http = context.switchToHttp();
    const request = http.getRequest<IncomingMessage>();
    const { ADMIN_PASSWORD } = this.config;
    if (!ADMIN_PASSWORD) {
      if (isFromThisMachine(request)) return true;
      throw new ForbiddenException('Set ADMIN_PASSWORD to open this page from elsewhere');
    }
    if (hasPassword(request, ADMIN_PASSWORD)) return true;
    http.getResponse<HttpResponse>().header('WWW-Authenticate', 'Basic realm="admin", charset="UTF-8"');
    throw new UnauthorizedException('Log in as admin, with your ADMIN_PASSWORD');
  }
}
