import { Injectable, type CanActivate, type ExecutionContext } from '@nestjs/common';
import { parsePositiveInt } from '../http/positive-int.pipe.js';
import { userIdOf } from '../http/user-id.decorator.js';

/**
 * Checks the ids of the user and the voucher. `@LockedHandler` builds its key before a handler's parameters are checked,
 * so without this guard, a wrong id would get a message about the lock's key.
 */
@Injectable()
export class PurchaseGuard implements CanActivate {
  canActivate(context: ExecutionContext): boolean {
    userIdOf(context);
    const { params } = context.switchToHttp().getRequest<{ params: Record<string, string> }>();
    parsePositiveInt(params.voucherId, 'voucherId');
    return true;
  }
}
