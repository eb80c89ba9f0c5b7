import type { ServerResponse } from 'node:http';
import { types } from 'node:util';
import { undoneCalls } from '../../../client/idempotency/stored-results.js';
import type { LockScope } from '../../../engine/holding/lock-scope.js';
import { findScope } from '../../../engine/holding/scope-context.js';
import type { LockHandle } from '../../../engine/model/lock-handle.js';
import { isObject } from '../../../shared/type-guards.js';
import { watchStatus } from './watch-status.js';

/**
 * Calls an idempotent method. If it sets an error status on a response among its arguments, the client will retry, so the
 * call doesn't count as done. A status from outside the method, such as a timeout's, says nothing about its work.
 */
export function failOnErrorStatus(
  lock: LockHandle,
  args: readonly unknown[],
  call: () => PromiseLike<unknown>,
): PromiseLike<unknown> {
  const raw = args.map(responseIn).find(Boolean);
  return raw ? callWatching(raw, lock, call) : call();
}

async function callWatching(raw: ServerResponse, lock: LockHandle, call: () => PromiseLike<unknown>): Promise<unknown> {
  const ownScope = (): LockScope | undefined => findScope(({ handle }) => handle === lock);
  let isError = false;
  const unwatch = watchStatus(raw, (code) => {
    if (ownScope()) isError = code >= 400;
  });
  try {
    const result = await call();
    const scope = ownScope();
    if (scope && isError) undoneCalls.add(scope);
    return result;
  } finally {
    unwatch();
  }
}

/** Recognizes the response of Express or Fastify, without running an argument's getters or traps. */
function responseIn(argument: unknown): ServerResponse | undefined {
  if (!isObject(argument) || types.isProxy(argument)) return undefined;
  const raw: unknown = Object.getOwnPropertyDescriptor(argument, 'raw')?.value ?? argument;
  return isObject(raw) && 'writeHead' in raw && 'statusCode' in raw ? (raw as unknown as ServerResponse) : undefined;
}
