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
import { lockObservable } from '../locked/locked-kinds.js';
import { KeyTemplate } from '../../client/key/key-template.js';
import type { LockKey } from '../../client/key/lock-key.js';
import type { LockOptions } from '../../client/options/lock-options.js';
import { asCall, type LockHandle } from '../../engine/model/lock-handle.js';
import { InjectLockService } from '../service/lock-service-token.js';
import type { LockService } from '../service/lock.service.js';
import { refuseEmptyMock } from '../service/mocked-service.js';
import { HandlerWork } from './handler-work.js';
import { HeldIterator, heldIfStream } from './held-iterator.js';
import { emitLastValueAtEnd, LastValue, markLastValue } from './last-value.js';
import { fillFromHandler } from './request-key.js';
import { methodName } from '../locked/decorated-method.js';

/** The interceptor of one `@LockedHandler`. */
export function lockedHandlerInterceptor(
  templates: KeyTemplate | readonly KeyTemplate[],
  options: Omit<LockOptions, 'signal'>,
  instance: string | undefined,
): Type<NestInterceptor> {
  const inClass = withClassDefaults(options);

  @Injectable()
  class LockedHandlerInterceptor implements NestInterceptor {
    constructor(@InjectLockService(instance) private readonly locks: LockService) {}

    intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
      const fill = (template: KeyTemplate): LockKey => fillFromHandler(template, context);
      const { options: asked, inNamespace } = inClass(context.getClass());
      const key = inNamespace(templates instanceof KeyTemplate ? fill(templates) : templates.map(fill));
      const name = methodName(context.getClass(), context.getHandler().name);
      const acquire = async (signal?: AbortSignal): Promise<LockHandle> =>
        asCall(await refuseEmptyMock(this.locks, name).acquire(key, signal ? { ...asked, signal } : asked), { name });
      const settle = async (lock: LockHandle, answer: unknown): Promise<void> =>
        this.locks.settle(lock, answer, asked.onLost);
      const hold = (
        source: Observable<unknown>,
        end: (lock: LockHandle, answer: unknown) => Promise<void>,
        enter = acquire,
      ): Observable<unknown> => {
        const work = new HandlerWork();
        return lockObservable({
          enter,
          source: () => new Observable((subscriber) => work.run(() => source.subscribe(subscriber))),
          end,
          leave: (lock) => work.leave(lock),
        });
      };
      const handled = defer(() => next.handle());
      switch (context.getType<string>()) {
        case 'http': {
          const response = rawResponse(context);
          const isWritten = writesItself(context.getClass(), context.getHandler().name);
          return hold(
            handled,
            async (lock, answer) => {
              if (isWritten || isStream(answer)) whenOver(response, () => void lock.release());
              else await settle(lock, answer);
            },
            async (unsubscribed) => whileConnected(response, unsubscribed, acquire),
          );
        }
        case 'graphql':
          return hold(handled.pipe(map(heldIfStream)), async (lock, answer) => {
            if (answer instanceof HeldIterator) answer.hold(lock, async () => settle(lock, undefined));
            else await settle(lock, answer);
          });
        default:
          return hold(handled.pipe(markLastValue), async (lock, answer) =>
            settle(lock, answer instanceof LastValue ? answer.value : answer),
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

/** Whether Nest goes on writing the response after the handler has finished. */
export function isStream(answer: unknown): boolean {
  if (typeof answer !== 'object' || answer === null) return false;
  return answer instanceof StreamableFile || answer instanceof Response || Symbol.asyncIterator in answer;
}

/** Whether the handler writes the response itself (`@Res()` without passthrough, or `@Next()`). */
export function writesItself(type: Type, name: string | symbol): boolean {
  if (Reflect.getMetadata(RESPONSE_PASSTHROUGH_METADATA, type, name) === true) return false;
  const parameters = Object.keys((Reflect.getMetadata(ROUTE_ARGS_METADATA, type, name) as object | undefined) ?? {});
  return parameters.some((parameter) =>
    [RouteParamtypes.RESPONSE, RouteParamtypes.NEXT].includes(Number(parameter.split(':')[0])),
  );
}

/** Calls back once the response has been written, or the connection has closed. */
function whenOver(response: ServerResponse, callback: () => void): void {
  if (response.writableFinished || response.destroyed) callback();
  else response.once('close', callback);
}

/** Waits for a lock for as long as somebody is waiting for the response. */
export async function whileConnected<T>(
  response: ServerResponse,
  unsubscribed: AbortSignal | undefined,
  acquire: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const gone = new AbortController();
  const leave = (): void => gone.abort(new Error('The client closed the connection.'));
  response.once('close', leave);
  unsubscribed?.addEventListener('abort', leave);
  if (response.destroyed || unsubscribed?.aborted) leave();
  try {
    return await acquire(gone.signal);
  } finally {
    response.off('close', leave);
    unsubscribed?.removeEventListener('abort', leave);
  }
}
