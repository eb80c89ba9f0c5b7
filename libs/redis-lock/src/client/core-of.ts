import { LockArgumentError } from '../shared/lock.errors.js';
import type { ClientCore } from './client-core.js';

/** A client's property for its core. It passes through proxies, and a second copy of the library knows it too. */
export const CORE = Symbol.for('nestjs-redis-lock/core');

/** The core of a client; undefined if a test has replaced the client with a mock, which may fake any property. */
export function findCore(client: object): ClientCore | undefined {
  const core = (client as { readonly [CORE]?: ClientCore | null })[CORE];
  return core && Object.hasOwn(core, 'engine') ? core : undefined;
}

/**
 * @param user names what needs the core, such as a locked method.
 * @throws LockArgumentError for a mock, which would skip the work or its lock.
 */
export function coreOf(client: object, user = 'The call'): ClientCore {
  const core = findCore(client);
  if (core) return core;
  throw new LockArgumentError(
    `${user} did not run, because its LockService is a mock. Import RedisLockModule.forRoot({ store: 'memory' }) in the ` +
      'testing module, or provide a RecordingLockService. To stage a busy or lost lock, use makeBusy or makeLost. All ' +
      "three are in 'nestjs-redis-lock/testing'.",
    user,
  );
}
