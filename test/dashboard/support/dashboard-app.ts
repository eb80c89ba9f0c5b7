import { Injectable, type CanActivate, type ExecutionContext, type ModuleMetadata } from '@nestjs/common';
import { LockDashboardModule, type LockDashboardOptions } from 'nestjs-redis-lock/dashboard';

/** The headers of an administrator's request. */
export const ADMIN = { 'x-admin': 'yes' };

/** Lets administrators in. */
@Injectable()
export class AdminGuard implements CanActivate {
  canActivate(context: ExecutionContext): boolean {
    const { headers } = context.switchToHttp().getRequest<{ headers: Record<string, string | undefined> }>();
    return headers['x-admin'] === 'yes';
  }
}

/** Imports a dashboard at `/locks`, which is open to anyone unless the test gives guards. */
export function dashboard(options: Partial<LockDashboardOptions> = {}): NonNullable<ModuleMetadata['imports']>[number] {
  return LockDashboardModule.forRoot({ path: 'locks', ...(!options.guards && { insecure: true }), ...options });
}
