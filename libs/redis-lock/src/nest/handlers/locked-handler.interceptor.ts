import type { ServerResponse } from 'node:http';
import {
  Injectable,
  mixin,
  StreamableFile,
  type CallHandler,
  type ExecutionContext,
  type NestInterceptor,
  type Type,
} from '@nestjs/common';
import { RESPONSE_PASSTHROUGH_METADATA, ROUTE_ARGS_METADATA } from '@nestjs/common/constants.js';
import { RouteParamtypes } from '@nestjs/common/enums/route-paramtypes.enum.js';
import { defer, map, Observable } from 'rxjs';
import { withClassDefaults } from '../locked/lock-defaults.decorator.js';
import { holdWhileSubscribed } from '../locked/invoke-locked.js';
import { KeyTemplate } from '../../client/key/key-template.js';
import type { LockKey } from '../../client/key/lock-key.js';
import type { LockOptions } from '../../client/options/lock-options.js';
import { asCall, type LockHandle } from '../../engine/model/lock-handle.js';
import { InjectLockService } from '../service/lock-service-token.js';
import type { LockService } from '../service/lock.service.js';
import { guardAgainstEmptyMock } from '../service/mocked-service.js';
import { HandlerWork } from './handler-work.js';
import { HeldIterator, wrapIfAsyncIterable } from './held-iterator.js';
import { emitLastValueAtEnd, LastValue, markLastValue } from './last-value.js';
import { fillFromHandler } from './request-key.js';
import { methodName } from '../locked/decorated-method.js';

/** The interceptor of one `@LockedHandler`. */
export function lockedHandlerInterceptor(
  templates: KeyTemplate | readonly KeyTemplate[],
  options: Omit<LockOptions, 'signal'>,
  instance: string | undefined,
): Type<NestInterceptor> {
  const configFor = withClassDefaults(options);

  @Injectable()
  class LockedHandlerInterceptor implements NestInterceptor {
    constructor(@InjectLockService(instance) private readonly locks: LockService) {}

    intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
      const fill = (template: KeyTemplate): LockKey => fillFromHandler(template, context);
      const { options: lockOptions, inNamespace } = configFor(context.getClass());
      const key = inNamespace(templates instanceof KeyTemplate ? fill(templates) : templates.map(fill));
      const name = methodName(context.getClass(), context.getHandler().name);
      const acquire = async (signal?: AbortSignal): Promise<LockHandle> =>
        asCall(
          await guardAgainstEmptyMock(this.locks, name).acquire(key, signal ? { ...lockOptions, signal } : lockOptions),
          { name },
        );
      const settle = async (lock: LockHandle, result: unknown): Promise<void> =>
        this.locks.releaseAfterSuccess(lock, result, lockOptions.onLost);
      const hold = (
        source: Observable<unknown>,
        onComplete: (lock: LockHandle, result: unknown) => Promise<void>,
        acquireLock = acquire,
      ): Observable<unknown> => {
        const work = new HandlerWork();
        return holdWhileSubscribed({
          acquire: acquireLock,
          source: () => new Observable((subscriber) => work.run(() => source.subscribe(subscriber))),
          onComplete,
          onUnsubscribe: (lock) => work.abandon(lock),
        });
      };
      const handled = defer(() => next.handle());
      switch (context.getType<string>()) {
        case 'http': {
          const response = rawResponse(context);
          const isWritten = writesOwnResponse(context.getClass(), context.getHandler().name);
          return hold(
            handled,
            async (lock, result) => {
              if (isWritten || isStream(result)) onResponseEnd(response, () => void lock.release());
              else await settle(lock, result);
            },
            async (unsubscribed) => acquireWhileConnected(response, unsubscribed, acquire),
          );
        }
        case 'graphql':
          return hold(handled.pipe(map(wrapIfAsyncIterable)), async (lock, result) => {
            if (result instanceof HeldIterator) result.hold(lock, async () => settle(lock, undefined));
            else await settle(lock, result);
          });
        default:
          return hold(handled.pipe(markLastValue), async (lock, result) =>
            settle(lock, result instanceof LastValue ? result.value : result),
          ).pipe(emitLastValueAtEnd);
      }
    }
  }
  return mixin(LockedHandlerInterceptor);
}

/** Node's own response, without the framework's wrapper. */
export function rawResponse(context: ExecutionContext): ServerResponse {
  const response = context.switchToHttp().getResponse<ServerResponse | { raw: ServerResponse }>();
  return 'raw' in response ? response.raw : response;
}

/** Whether Nest keeps writing the response after the handler has finished. */
export function isStream(result: unknown): boolean {
  if (typeof result !== 'object' || result === null) return false;
  return result instanceof StreamableFile || result instanceof Response || Symbol.asyncIterator in result;
}

/** Whether the handler writes the response itself (`@Res()` without passthrough, or `@Next()`). */
export function writesOwnResponse(type: Type, name: string | symbol): boolean {
  if (Reflect.getMetadata(RESPONSE_PASSTHROUGH_METADATA, type, name) === true) return false;
  const parameters = Object.keys((Reflect.getMetadata(ROUTE_ARGS_METADATA, type, name) as object | undefined) ?? {});
  return parameters.some((parameter) =>
    [RouteParamtypes.RESPONSE, RouteParamtypes.NEXT].includes(Number(parameter.split(':')[0])),
  );
}

/** Calls back once the response has been written, or the connection has closed. */
function onResponseEnd(response: ServerResponse, callback: () => void): void {
  if (response.writableFinished || response.destroyed) callback();
  else response.once('close', callback);
}

/** Waits for a lock, and aborts the wait if the client disconnects or the subscriber unsubscribes. */
export async function acquireWhileConnected<T>(
  response: ServerResponse,
  unsubscribed: AbortSignal | undefined,
  acquire: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const abort = (): void => controller.abort(new Error('The client closed the connection.'));
  response.once('close', abort);
  unsubscribed?.addEventListener('abort', abort);
  if (response.destroyed || unsubscribed?.aborted) abort();
  try {
    return await acquire(controller.signal);
  } finally {
    response.off('close', abort);
    unsubscribed?.removeEventListener('abort', abort);
  }
}
