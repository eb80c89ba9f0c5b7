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
   * Which instance remembers the tokens: the name from `RedisLockModule.forRoot({ name })`.
   * @default the instance without a name
   */
  instance?: string;
}

/**
 * Checks the fencing token in a request's `X-Fencing-Token` header. The response is a 409 if a request with a larger
 * token has already been accepted for the same key. The key comes from the request, as with `@LockedHandler`, and all
 * nodes of this service share the highest token.
 *
 * The check runs only before the handler: a request that is already running continues when a later one arrives. So
 * compare the token where you write as well.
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
