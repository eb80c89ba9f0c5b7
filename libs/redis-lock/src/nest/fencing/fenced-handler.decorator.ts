import { addFencingInterceptor } from './fenced-handler.interceptor.js';
import { resolveFenceOptions, type FenceOptions } from '../../client/options/fence-options.js';
import { checkInstanceName } from '../service/lock-service-token.js';
import { parseRequestTemplate } from '../handlers/request-key.js';
import { decoratedMethod } from '../locked/decorated-method.js';
import { addWrittenTemplates } from '../locked/template-registry.js';
import { assertNotSeconds } from '../../shared/duration-unit-warning.js';
import { throwInvalidOption } from '../../shared/invalid-option.js';

/** Options of {@link FencedHandler}. */
export interface FencedHandlerOptions extends FenceOptions {
  /**
   * Whether a request without `X-Fencing-Token` gets a 400. `false` lets it through.
   * @default true
   */
  required?: boolean;
  /**
   * Which lock module remembers the fencing tokens, if your app has several: the name from
   * `RedisLockModule.forRoot({ name })`.
   * @default the lock module without a name
   */
  instance?: string;
}

/**
 * Rejects HTTP requests from a former holder of a lock. The sender puts its fencing token, a number that is larger for
 * each new holder, in the `X-Fencing-Token` header. If a request with a larger token has already been accepted for the
 * same key, on any node of this service, the response is a 409. The key is built from the request, as with
 * `@LockedHandler`.
 *
 * The check runs only before the handler, so a request that is already running continues when a request with a larger
 * token arrives. To stop that request too, also compare the token where you write.
 *
 * >```ts
 * >@Put(':id')
 * >@FencedHandler('report:<params.id>')
 * >write(@Headers('x-fencing-token') token: string) { … }
 * >```
 *
 * @throws LockArgumentError when the class is defined, if the template or an option is invalid.
 */
export function FencedHandler(key: string, options: FencedHandlerOptions = {}): MethodDecorator {
  return (target, name, descriptor) => {
    const method = decoratedMethod('@FencedHandler', target, name, descriptor);
    const { where } = method;
    const { required = true, instance, ...fence } = options;
    if (typeof required !== 'boolean') throwInvalidOption('required', required, 'true or false', where);
    if (instance !== undefined) checkInstanceName(instance, where);
    const template = parseRequestTemplate(key, where);
    resolveFenceOptions(fence, where);
    assertNotSeconds('keep', fence.keep, where);
    addWrittenTemplates(method, key, instance);
    addFencingInterceptor(method, template, required, fence, instance);
  };
}
