import { Catch, type ArgumentsHost, type RpcExceptionFilter } from '@nestjs/common';
import { BaseWsExceptionFilter, WsException } from '@nestjs/websockets';
import { LockError } from 'nestjs-redis-lock';
import { throwError, type Observable } from 'rxjs';

/** The fields that are safe for a client. The original message isn't, because it names the key and its holder. */
function toClientError({ code, httpStatus }: LockError) {
  const busy = code === 'LOCK_BUSY' || code === 'LOCK_TIMEOUT';
  return { code, httpStatus, message: busy ? 'Busy, please try again' : 'Could not be done' };
}

@Catch(LockError)
export class LockRpcFilter implements RpcExceptionFilter<LockError> {
  catch(error: LockError): Observable<never> {
    return throwError(() => ({ status: 'error', ...toClientError(error) }));
  }
}

@Catch(LockError)
export class LockWsFilter extends BaseWsExceptionFilter {
  override catch(error: LockError, host: ArgumentsHost): void {
    const ws = host.switchToWs();
    const cause = { pattern: ws.getPattern(), data: ws.getData<unknown>() };
    this.handleError(ws.getClient<object>(), new WsException({ status: 'error', ...toClientError(error) }), cause);
  }
}
