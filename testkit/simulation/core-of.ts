/**
 * The internals of a client, which may be from a patched copy of the library.
 *
 * @param {object} client
 * @returns {import('../../libs/redis-lock/src/client/client-core.js').ClientCore}
 */
export function coreOf(client) {
  return Reflect.get(client, Symbol.for('nestjs-redis-lock/core'));
}
