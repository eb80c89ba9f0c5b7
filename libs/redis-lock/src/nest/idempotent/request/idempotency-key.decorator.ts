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
 * Gives an HTTP handler the request's `Idempotency-Key`, as `@IdempotentHandler` reads it. Build your payment
 * provider's key from this rather than from the header, which a retry may spell differently: `k1`, `"k1"` or `k1, k1`.
 *
 * The value is `undefined` if the request has no such header, as is possible with `required: false` or without
 * `@IdempotentHandler`. Then give the parameter a default, `key: string = randomUUID()`, or all such requests get the
 * same provider's key. A header with several keys, or with a blank or too long one, gets a 400.
 *
 * >```ts
 * >@Post('payments')
 * >@IdempotentHandler('payments:<user.id>')
 * >pay(@IdempotencyKey() key: string) { … }
 * >```
 *
 * @throws LockArgumentError when the handler is called, if that isn't for an HTTP request.
 */
export function IdempotencyKey(): ParameterDecorator {
  return keyParameter();
}
