import { Catch, type ArgumentsHost, type RpcExceptionFilter, type WsExceptionFilter } from '@nestjs/common';
import { LockError } from 'nestjs-redis-lock';
import { throwError, type Observable } from 'rxjs';

/** The fields that are safe for a client. The whole error isn't, because it has the key and its holder. */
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
export class LockWsFilter implements WsExceptionFilter<LockError> {
  catch(error: LockError, host: ArgumentsHost): void {
    const client = host.switchToWs().getClient<{ send(text: string): void; emit(event: string, data: object): void }>();
    const data = { status: 'error', ...toClientError(error) };
    // Only a client of ws has `readyState`.
    if ('readyState' in client) client.send(JSON.stringify({ event: 'exception', data }));
    else client.emit('exception', data);
  }
}
