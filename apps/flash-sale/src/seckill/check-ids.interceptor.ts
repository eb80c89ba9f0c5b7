import { Injectable, type CallHandler, type ExecutionContext, type NestInterceptor } from '@nestjs/common';
import type { Observable } from 'rxjs';
import { parsePositiveInt } from '../http/positive-int.pipe.js';
import { userIdOf } from '../http/user-id.decorator.js';

/**
 * Checks the ids of the user and the voucher. `@LockedHandler` builds its key before a handler's parameters are checked,
 * so a wrong id would get a message about the lock's key. Put this below that decorator, so that it runs first.
 */
@Injectable()
export class CheckIdsInterceptor implements NestInterceptor {
  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    userIdOf(context);
    const { params } = context.switchToHttp().getRequest<{ params: Record<string, string> }>();
    parsePositiveInt(params.voucherId, 'voucherId');
    return next.handle();
  }
}
