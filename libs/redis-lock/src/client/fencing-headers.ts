import { tokenOf, type Fence } from '../shared/fence.js';

/** The HTTP header that carries a fencing token, in lower case, as Node's servers see it. */
export const FENCING_TOKEN_HEADER = 'x-fencing-token';

/**
 * Returns an `X-Fencing-Token` header with the lock's fencing token, a number that is larger for each new holder of the
 * lock. Add the header to a request to another service, so that the service can reject requests from a former holder.
 * That service checks the token with `@FencedHandler`, or compares it when it writes.
 * @throws LockArgumentError if `lock` has no valid fencing token.
 * @example
 * ```ts
 * await fetch(url, { method: 'PUT', headers: { ...fencingHeaders(lock) }, signal: lock.signal });
 * ```
 */
export function fencingHeaders(lock: Fence): { 'X-Fencing-Token': string } {
  return { 'X-Fencing-Token': String(tokenOf(lock, 'X-Fencing-Token')) };
}
