import { addInterceptor } from './handler-interceptors.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { lockedHandlerInterceptor } from './locked-handler.interceptor.js';
import { parseHandlerTemplate } from './request-key.js';
import { decoratedMethod } from '../locked/decorated-method.js';
import { checkOptions, type LockedOptions } from '../locked/locked.decorator.js';
import { addMethodLock } from '../locked/method-lock-registry.js';

/** Options of a locked handler. */
export type LockedHandlerOptions = Omit<LockedOptions, 'onBusy' | 'returns' | 'when' | 'coalesce'>;

/**
 * Runs a handler under a lock whose key comes from the request, before any pipe runs. The key can use these parts:
 * - HTTP: `user`, `params`, `query`, `body`, `headers`
 * - microservice: `data`, `context`
 * - WebSocket gateway: `data`, `client`
 * - GraphQL: `args`, `parent`, `context`, `user` (which is `context.req.user`)
 *
 * Raw values aren't canonical: `/9` and `/09` are the same voucher. If the handler takes the value as a number, `/09`
 * gets a 400. Otherwise write `<params.id:int>` or `<params.id:uuid>`, or prefer `@Locked`, which sees the values after
 * the pipes.
 *
 * `request.user` and the session are loaded before the lock, so a request that has waited sees old data. Take only the
 * ID from `request.user`, and read the row under the lock. Reload and save a session there too.
 *
 * The lock is held until the handler has finished, including its Observable. If HTTP responds with a stream, or GraphQL
 * with a subscription, it's held until that has ended. A client that disconnects while its request waits leaves the
 * queue, except in GraphQL and microservices, which don't report it.
 *
 * This is an interceptor, so it's refused where Nest doesn't run interceptors: services, cron jobs, events, queues, and
 * GraphQL fields (`@ResolveField`, unless `fieldResolverEnhancers` enables them). Use `@Locked` there. A direct call of
 * a route's method, from a unit test or from another route, runs without the lock.
 *
 * >```ts
 * >@Post(':voucherId')
 * >@LockedHandler('order:<user.id>:<params.voucherId:int>', { wait: '2s' })
 * >buy(@Param('voucherId', ParseIntPipe) voucherId: number) { … }
 * >```
 *
 * @param key a template, or several to lock several keys together.
 * @throws LockArgumentError when the class is defined, if the template or an option is invalid. A request with invalid
 * values gets a 400. If a handler of this kind doesn't have a part that the key uses, every call throws.
 */
export function LockedHandler(key: string | readonly string[], options: LockedHandlerOptions = {}): MethodDecorator {
  return (target, name, descriptor) => {
    const method = decoratedMethod('@LockedHandler', target, name, descriptor);
    const { where } = method;
    if (Array.isArray(key) && key.length === 0)
      throw new LockArgumentError(`${where}: the list of keys is empty. Pass at least one key.`, where);
    const templates = Array.isArray(key)
      ? (key as readonly string[]).map((each) => parseHandlerTemplate(each, where))
      : parseHandlerTemplate(key as string, where);
    const { instance, ...checked } = checkOptions(options, where, ['instance']);
    addMethodLock(method, { key, options: checked, instance, hasClassDefaults: true });
    addInterceptor(method, lockedHandlerInterceptor(method, templates, checked, instance), instance);
  };
}
