import { inspect } from 'node:util';
import 'reflect-metadata';
import { Get } from '@nestjs/common';
import { LockKey, type LockKeys } from '../../client/key/lock-key.js';
import { KeyTemplate } from '../../client/key/key-template.js';
import { isLockError, LockArgumentError, type LockBusyError, type LockTimeoutError } from '../../shared/lock.errors.js';
import type { Method } from './decorated-method.js';
import { parametersOf, type Parameter } from './parse-parameters.js';
import { mayBeRenamed, positionalTemplate } from './positional-template.js';

/**
 * The key of a method: a template, several templates, or a function of the method's arguments that returns one key or
 * several.
 */
export type MethodKey<Args extends unknown[] = never[]> =
  string | readonly (string | LockKey)[] | ((...args: Args) => LockKeys);

/**
 * Compiles the key of a method into a function that returns the key of each call. Templates are checked here, when the
 * class is defined; their values are checked at each call.
 * @param keyWarnings collects warnings about renamed parameters, because no client exists yet to log them.
 * @throws LockArgumentError if a template is malformed, or names a parameter that doesn't exist.
 */
export function compileMethodKey(
  key: MethodKey,
  method: Method,
  where: string,
  keyWarnings: string[] = [],
): (args: readonly unknown[]) => LockKeys {
  if (typeof key === 'function') return (args) => callKeyFunction(key, args, where);
  if (typeof key === 'string') return compileTemplate(key, method, where, keyWarnings);
  if (!Array.isArray(key)) {
    throw new LockArgumentError(
      `${where}: the key must be a template, an array of templates or a function of the arguments.`,
      where,
    );
  }
  const keys = (key as readonly (string | LockKey)[]).map((each) =>
    each instanceof LockKey ? () => each : compileTemplate(each, method, where, keyWarnings),
  );
  if (keys.length === 0)
    throw new LockArgumentError(`${where}: the array of keys is empty. Pass at least one key.`, where);
  return (args) => keys.map((keyOf) => keyOf(args));
}

function compileTemplate(
  key: string,
  method: Method,
  where: string,
  keyWarnings: string[],
): (args: readonly unknown[]) => LockKey {
  if (typeof key !== 'string')
    throw new LockArgumentError(`${where}: each key must be a template or a lockKey\`…\`.`, where);
  const template = KeyTemplate.parse(key, where);
  const parameters = parametersOf(method);
  const isVariadic = parameters?.at(-1)?.rest === true || readsArguments(method);
  const roots = new Map(
    template.placeholders.map(({ root }) => [root, rootReader(root, parameters, isVariadic, key, where, keyWarnings)]),
  );
  return (args) => template.fill((root) => roots.get(root)?.(args));
}

/** @throws LockArgumentError for anything the function throws. */
export function callKeyFunction(
  key: (...args: never[]) => LockKeys,
  args: readonly unknown[],
  where: string,
): LockKey | readonly LockKey[] {
  return callUserFunction(() => LockKey.any(ignoreRejection(key(...(args as never[])))), 'the key function', where);
}

/**
 * Whether to lock a call, according to the option `when`.
 * @throws LockArgumentError for anything the function throws, and if it returns neither true nor false.
 */
export function callCondition(when: (...args: never[]) => boolean, args: readonly unknown[], where: string): boolean {
  const result: unknown = callUserFunction(() => ignoreRejection(when(...(args as never[]))), 'option "when"', where);
  if (typeof result === 'boolean') return result;
  const what = result instanceof Promise ? 'a promise' : inspect(result, { depth: 0 });
  throw new LockArgumentError(`${where}: option "when" must return true or false synchronously (got ${what}).`, where);
}

/**
 * Returns the result of a user's function unchanged. If it's a promise, the caller throws instead of awaiting it, so
 * its rejection would otherwise be unhandled.
 */
function ignoreRejection<T>(value: T): T {
  if (value instanceof Promise) value.catch(() => undefined);
  return value;
}

/** @throws LockArgumentError for anything a user's function throws. */
function callUserFunction<T>(call: () => T, name: string, where: string): T {
  try {
    return call();
  } catch (error) {
    const what = error instanceof Error ? error.message : String(error);
    throw new LockArgumentError(`${where}: ${name} failed: ${what}`, where, { cause: error });
  }
}

/**
 * Wraps a key builder. On an HTTP route, its errors also explain how to get a 400 instead, because it's unknown here
 * whether the request or the program is at fault.
 * @param handler returns the method as the router finds it.
 */
export function withRouteHint<Key>(
  keyOf: (args: readonly unknown[]) => Key,
  handler: () => object,
): (args: readonly unknown[]) => Key {
  return (args) => {
    try {
      return keyOf(args);
    } catch (error) {
      if (!(error instanceof LockArgumentError) || !isRoute(handler())) throw error;
      const remedy = 'If the value comes from a request, use @LockedHandler, which responds with 400.';
      throw new LockArgumentError(
        `${error.message} ${remedy}`,
        error.key,
        'cause' in error ? { cause: error.cause } : {},
      );
    }
  };
}

/** Whether a method has the metadata of Nest's route decorators, whatever keys this version of Nest uses. */
function isRoute(handler: object): boolean {
  const route = (): void => {};
  Get()({}, 'route', { value: route });
  const keys = Reflect.getOwnMetadataKeys(route) as unknown[];
  return keys.length > 0 && keys.every((key) => Reflect.hasMetadata(key, handler));
}

function rootReader(
  root: string,
  parameters: readonly Parameter[] | undefined,
  isVariadic: boolean,
  template: string,
  where: string,
  keyWarnings: string[],
): (args: readonly unknown[]) => unknown {
  if (/^\d+$/.test(root)) {
    const index = Number(root);
    if (parameters && index >= parameters.length && !isVariadic) {
      throw new LockArgumentError(
        `${where}: <${root}> of "${template}" is out of range: the method has ${parameters.length} parameters.`,
        template,
      );
    }
    return (args) => args[index];
  }
  const index = parameters?.findIndex(({ name }) => name === root) ?? -1;
  if (index < 0) {
    const names = parameters?.map(({ name, rest }) => (rest ? '...' : '') + (name ?? '{…}')).join(', ');
    const positional = positionalTemplate(template, parameters ?? []);
    const remedy = positional
      ? `A bundler seems to have renamed it. Use positions, which survive bundling: ${inspect(positional)}.`
      : 'Destructuring, a bundler, a minifier or another decorator below can hide names: ' +
        'use their position, as <0> or <0.id>, or a function of the arguments as the key.';
    throw new LockArgumentError(
      `${where}: there is no parameter "${root}" for "${template}"; ` +
        `${names === undefined ? 'its source cannot be read' : `the method has (${names})`}. ${remedy}`,
      template,
    );
  }
  if (mayBeRenamed(root, parameters ?? [])) {
    keyWarnings.push(
      `${where}: <${root}> of "${template}" may name the wrong argument, because a bundler seems to have renamed ` +
        'the parameters. Use their positions, as <0>.',
    );
  }
  return parameters?.[index]?.rest ? (args) => args.slice(index) : (args) => args[index];
}

/** Whether a method reads `arguments`, as another decorator's wrapper often does instead of declaring parameters. */
function readsArguments(method: Method): boolean {
  return /\barguments\b/.test(Function.prototype.toString.call(method));
}

/** Whether an error means that the call didn't get its lock. */
export function isBusyOrTimeout(error: unknown): error is LockBusyError | LockTimeoutError {
  return isLockError(error) && (error.code === 'LOCK_BUSY' || error.code === 'LOCK_TIMEOUT');
}
