import { createParamDecorator, type ExecutionContext } from '@nestjs/common';
import { LockArgumentError } from '../../../shared/lock.errors.js';
import { formatLocation } from '../../locked/decorated-method.js';
import { KEY_HEADER, parseKeyHeader } from './idempotency-key.js';
import type { IdempotentRequest } from './request-identity.js';

const keyParameter = createParamDecorator((_data: unknown, context: ExecutionContext): string | undefined => {
  if (context.getType() !== 'http') {
    const where = formatLocation('@IdempotencyKey', context.getClass(), context.getHandler().name);
    throw new LockArgumentError(`${where}: it needs an HTTP route. Pass the key as an argument instead.`, where);
  }
  const header = context.switchToHttp().getRequest<IdempotentRequest>().headers[KEY_HEADER];
  if (header === undefined) return undefined;
  const { key, error } = parseKeyHeader(header);
  if (error) throw error;
  return key;
});

/**
 * A parameter decorator that gives an HTTP handler the request's `Idempotency-Key`, normalised as `@IdempotentHandler`
 * reads it. If you send an idempotency key to a payment provider, build it from this value. Don't use the raw header,
 * which a retry may spell differently: `k1`, `"k1"` or `k1, k1`.
 *
 * The value is `undefined` if the request has no such header, which can happen with `required: false` or without
 * `@IdempotentHandler`. In those cases, give the parameter a default, as in `key: string = randomUUID()`. Otherwise all
 * requests without the header send the same key to your provider.
 *
 * A request gets a 400 if the header has several different keys, a blank key, or a key that is too long.
 *
 * Take care if a deploy changes how you build the provider's key from this value. A request that is retried after the
 * deploy then sends a different key, and could be charged again. So first deploy code that saves each request's
 * provider key before the charge, and reuses the saved key on a retry. Change the format only when requests without a
 * saved key are no longer retried.
 *
 * >```ts
 * >@Post('payments')
 * >@IdempotentHandler('payments:<user.id>')
 * >pay(@IdempotencyKey() key: string) { … }
 * >```
 *
 * @throws LockArgumentError when the handler is called for anything but an HTTP request.
 */
export function IdempotencyKey(): ParameterDecorator {
  return keyParameter();
}
