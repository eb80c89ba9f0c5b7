import {
  ForbiddenException,
  Injectable,
  UnauthorizedException,
  type CanActivate,
  type ExecutionContext,
} from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { AppConfig } from '../config/app-config.js';
import { hasPassword, isFromThisMachine } from './admin-access.js';

/**
 * Requires ADMIN_PASSWORD, which browsers prompt for and then send with every request of the page. If no password is
 * set, it allows only local requests. Use HTTPS, because basic authentication sends the password in clear text.
 */
@Injectable()
export class AdminGuard implements CanActivate {
  constructor(private readonly config: AppConfig) {}

  canActivate(context: ExecutionContext): boolean {
    const http = context.switchToHttp();
    const request = http.getRequest<FastifyRequest>();
    const { ADMIN_PASSWORD } = this.config;
    if (!ADMIN_PASSWORD) {
      if (isFromThisMachine(request)) return true;
      throw new ForbiddenException('Set ADMIN_PASSWORD to open this page from elsewhere');
    }
    if (hasPassword(request, ADMIN_PASSWORD)) return true;
    void http.getResponse<FastifyReply>().header('WWW-Authenticate', 'Basic realm="admin", charset="UTF-8"');
    throw new UnauthorizedException();
  }
}
