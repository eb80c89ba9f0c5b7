import { LockArgumentError } from './lock.errors.js';

/**
 * A fencing token (a number that is larger for each new holder of a lock), or an object that has one, such as a
 * `LockHandle` or a `Leadership`.
 */
export type Fence = number | { readonly fencingToken: number };

/**
 * Returns the fencing token.
 * @throws LockArgumentError if there is none, or if it's invalid.
 */
export function tokenOf(fence: Fence, resource: string): number {
  const token: unknown = typeof fence === 'object' && fence !== null ? fence.fencingToken : fence;
  if (typeof token === 'number' && Number.isSafeInteger(token) && token > 0) return token;
  throw new LockArgumentError(
    `"${resource}": the fencing token must be a positive integer (got ${String(token)}). Pass the lock handle or ` +
      'its fencingToken.',
    resource,
    { message: 'The fencing token must be a positive integer. Pass the lock handle or its fencingToken.' },
  );
}
