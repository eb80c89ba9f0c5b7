import { tokenOf, type Fence } from '../shared/fence.js';

/** The HTTP header that carries a fencing token, in lower case, as Node's servers see it. */
export const FENCING_TOKEN_HEADER = 'x-fencing-token';

/**
 * Returns the `X-Fencing-Token` header, which tells another service the fencing token that a request was sent under.
 * The other service checks it with `@FencedHandler`, or compares it where it writes.
 * @throws LockArgumentError if there's no valid fencing token.
 * @example
 * ```ts
 * await fetch(url, { method: 'PUT', headers: { ...fencingHeaders(lock) }, signal: lock.signal });
 * ```
 */
export function fencingHeaders(lock: Fence): { 'X-Fencing-Token': string } {
  return { 'X-Fencing-Token': String(tokenOf(lock, 'X-Fencing-Token')) };
}
