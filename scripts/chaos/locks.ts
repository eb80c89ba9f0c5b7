/**
 * The leases that callers request, in ms. They are shorter than any failover, so a lock that never reached the new
 * master expires before that master grants another.
 */
export const LEASES_MS = [500, 900];

export const LONGEST_LEASE_MS = Math.max(...LEASES_MS);

/** The plain locks. */
export const PLAIN = { order: 'plain', stock: 'plain' };

/** The locks that allow several holders. */
export const SHARED = { pool: 'semaphore', catalogue: 'read/write' };
