import type { ClientCore } from '../../libs/redis-lock/src/client/client-core.js';

/** The internals of a client, which may be from a patched copy of the library. */
export function coreOf(client: object): ClientCore {
  return Reflect.get(client, Symbol.for('nestjs-redis-lock/core'));
}
