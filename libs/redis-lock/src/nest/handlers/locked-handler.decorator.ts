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
 * Runs a handler under a lock whose key is built from the request, before any pipe runs. The key can use these parts:
 * - HTTP: `user`, `params`, `query`, `body`, `headers`
 * - microservice: `data`, `context` (in a `@GrpcStreamCall`, the key can't use the values of the messages)
 * - WebSocket gateway: `data`, `client`
 * - GraphQL: `args`, `parent`, `context`, `user` (which is `context.req.user`)
 *
 * If your framework doesn't set `request.user`, as with Vendure, use `@Locked` and take the user from an argument, as
 * in `@Locked('cart:<ctx.activeUserId>')`.
 *
 * **The key is built from raw request values.** So requests for `/vouchers/9` and `/vouchers/09` could get
 * different locks for the same voucher. If the handler takes the value as a number, the library prevents that by
 * responding to `/09` with a 400. Otherwise, write `<params.id:int>` or `<params.id:uuid>`, or use `@Locked`, which
 * sees the values after the pipes.
 *
 * **`request.user` and the session are loaded before the lock**, so they can be outdated after a wait. Take only the ID
 * from `request.user`, and read the user's row in the handler. Reload and save a session in the handler too.
 *
 * The lock is held until the handler, and any Observable, HTTP stream or GraphQL subscription that it returns, has
 * ended. If a client disconnects, its request stops waiting for the lock, except in GraphQL and microservices.
 *
 * This decorator is an interceptor. It causes an error where Nest runs no interceptors, so use `@Locked` there: on
 * services, cron jobs, event listeners, queue processors, and `@ResolveField` without `fieldResolverEnhancers`. If you
 * call a route's method directly, as from a unit test or another route, it runs without the lock.
 *
 * >```ts
 * >@Post(':voucherId')
 * >@LockedHandler('order:<user.id>:<params.voucherId:int>', { wait: '2s' })
 * >buy(@Param('voucherId', ParseIntPipe) voucherId: number) { … }
 * >```
 *
 * @param key a key template, or an array of templates to lock several keys together.
 * @throws LockArgumentError when the class is defined, if the template or an option is invalid. A request with invalid
 * values gets a 400. If the key uses a part that this kind of handler doesn't have, such as `body` in a microservice,
 * every call throws.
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
