import { AsyncLocalStorage } from 'node:async_hooks';
import { Injectable, type CallHandler, type ExecutionContext, type NestInterceptor } from '@nestjs/common';
import { defer, from, switchMap, type Observable } from 'rxjs';
import type { FenceOptions } from '../../client/options/fence-options.js';
import { FENCING_TOKEN_HEADER } from '../../client/fencing-headers.js';
import type { KeyTemplate } from '../../client/key/key-template.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { InjectLockService } from '../service/lock-service-token.js';
import type { LockService } from '../service/lock.service.js';
import { copyIdentity, type DecoratedMethod, type Method } from '../locked/decorated-method.js';
import { addInterceptor } from '../handlers/handler-interceptors.js';
import { SpellingCheck } from '../handlers/number-spelling.js';
import { fillFromRequest, type KeyedRequest } from '../handlers/request-key.js';

/** Adds the interceptor of one `@FencedHandler`. */
export function addFencingInterceptor(
  method: DecoratedMethod,
  template: KeyTemplate,
  required: boolean,
  options: FenceOptions,
  instance: string | undefined,
): void {
  const spelling = new SpellingCheck(method, [template]);
  const requests = spelling.hasSchema ? new AsyncLocalStorage<ExecutionContext>() : undefined;

  @Injectable()
  class FencedHandlerInterceptor implements NestInterceptor {
    constructor(@InjectLockService(instance) private readonly locks: LockService) {}

    intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
      if (context.getType() !== 'http') {
        throw new LockArgumentError('@FencedHandler only works with HTTP requests.', template.source);
      }
      const request = context.switchToHttp().getRequest<KeyedRequest>();
      const header = (request['headers'] as Record<string, string | undefined>)[FENCING_TOKEN_HEADER];
      if (header === undefined && !required) return next.handle();
      spelling.beforePipes(context);
      const key = fillFromRequest(template, request);
      const token = parseToken(header, key.text);
      const handle = (): Observable<unknown> => (requests ? requests.run(context, () => next.handle()) : next.handle());
      return defer(() => from(this.locks.fence(key, token, options))).pipe(switchMap(handle));
    }
  }
  // First, because code that calls the decorator by hand may never install the wrapper.
  addInterceptor(method, FencedHandlerInterceptor, instance);
  if (requests) checkAfterPipes(method, spelling, requests);
}

/** Wraps the handler, since only it sees what the pipes return. */
function checkAfterPipes(
  { descriptor }: DecoratedMethod,
  spelling: SpellingCheck,
  requests: AsyncLocalStorage<ExecutionContext>,
): void {
  const original = descriptor.value as Method;
  descriptor.value = copyIdentity(function (this: object, ...args: never[]): unknown {
    const context = requests.getStore();
    if (context) spelling.afterPipes(context, args);
    return original.apply(this, args);
  }, original);
}

function parseToken(header: string | undefined, key: string): number {
  const token = Number(header);
  if (header !== undefined && /^[1-9]\d{0,15}$/.test(header) && Number.isSafeInteger(token)) return token;
  const what = header === undefined ? 'is missing' : 'is not a valid fencing token';
  throw new LockArgumentError(`"${key}": the header X-Fencing-Token ${what}.`, key, {
    fromRequest: 'headers.x-fencing-token',
  });
}
