import 'reflect-metadata';
import {
  RESULT_OPTION_NAMES,
  assertSingleKey,
  splitIdempotentOptions,
  type IdempotentOptions,
} from '../../client/options/idempotent-options.js';
import type { LockKey } from '../../client/key/lock-key.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { isPlain } from './json-digest.js';
import { invokeAsync, returnKindOf } from '../locked/invoke-locked.js';
import { decoratedMethod } from '../locked/decorated-method.js';
import { lockMethod } from '../locked/wrap-method.js';
import { withClassDefaults } from '../locked/lock-defaults.decorator.js';
import { checkOptions, type ArgumentsMatch, type LockedOptions } from '../locked/locked.decorator.js';
import { compileMethodKey, type MethodKey } from '../locked/method-key.js';
import { callerOf } from '../locked/method-caller.js';
import { asCall, type LockHandle } from '../../engine/model/lock-handle.js';

/** Options of an idempotent method. */
export type IdempotentMethodOptions = Omit<IdempotentOptions, 'signal'> & Pick<LockedOptions, 'instance'>;

/** A decorator for methods that return a promise. */
export type IdempotentDecorator<Args extends unknown[]> = <M extends (...args: never[]) => PromiseLike<unknown>>(
  target: object,
  name: string | symbol,
  descriptor: TypedPropertyDescriptor<M> & ArgumentsMatch<Parameters<M>, Args>,
) => void;

/**
 * Runs the method once per key and stores its result. The first call runs under a lock, and calls that arrive meanwhile
 * wait for it. Later calls, on any node, get the stored result without running. If a call fails, nothing is stored, and
 * the next one runs. See `LockService.idempotent`.
 *
 * @param key a key like that of `@Locked`. It names what must happen only once: `pay:<orderId>`.
 * @throws LockArgumentError when the class is defined, if the template, an option or a parameter name is invalid, or if
 * the method doesn't return a promise. Calls throw what `LockService.idempotent` throws.
 * @example
 * ```ts
 * @Idempotent('payment:<event.id>', { keep: '3d' })
 * async onPaid(event: PaymentEvent): Promise<Receipt> { … }
 * ```
 */
export function Idempotent<Args extends unknown[] = never>(
  key: MethodKey<Args>,
  options: IdempotentMethodOptions = {},
): IdempotentDecorator<[Args] extends [never] ? [] : Args> {
  return (target, name, descriptor) => {
    const method = decoratedMethod('@Idempotent', target, name, descriptor);
    const { original, qualifiedName, where } = method;
    assertSingleKey(key, where);
    // The decorator of the same name in `@nestjs/idempotency` takes no key, or only options.
    if (key === undefined || isPlain(key)) {
      throw new LockArgumentError(
        `${where}: it needs a key, such as "payment:<event.id>". For the Idempotency-Key header of a route, use ` +
          '@IdempotentHandler("payments:<user.id>").',
        where,
      );
    }
    const { instance, ...checked } = checkIdempotentOptions(options, where);
    if (returnKindOf(original, Reflect.getMetadata('design:returntype', target, name), undefined) !== 'promise') {
      throw new LockArgumentError(
        `${where}: the method must return a promise, because a stream cannot be stored.`,
        where,
      );
    }
    const keyWarnings: string[] = [];
    const keyOf = compileMethodKey(key as MethodKey, original, where, keyWarnings);
    const configFor = withClassDefaults(checked);
    lockMethod(method, {
      key,
      keyWarnings,
      options: checked,
      instance,
      hasClassDefaults: true,
      call: async (locks, call, args, self) => {
        const { options: lockOptions, inNamespace } = configFor(self.constructor);
        const work = (lock: LockHandle): PromiseLike<unknown> => {
          asCall(lock, callerOf(method, self, lockOptions.reentrant));
          return invokeAsync(call, qualifiedName);
        };
        return locks.idempotent(inNamespace(keyOf(args)) as LockKey, work, lockOptions);
      },
    });
  };
}

/**
 * Validates the options of a decorator.
 * @throws LockArgumentError
 */
export function checkIdempotentOptions(
  options: IdempotentMethodOptions,
  where: string,
  extra: readonly string[] = [],
): IdempotentMethodOptions {
  const checked = checkOptions(options, where, [...RESULT_OPTION_NAMES, 'instance', ...extra]);
  splitIdempotentOptions(where, checked);
  return checked;
}
