import type { Patch } from './patched-copy.js';

/** Faults that show when Redis refuses writes. Both the simulation and chaos must detect them. */
export const REFUSAL_MUTANTS = {
  noResultWhenFull: { find: "redis.pcall('HDEL', KEYS[lock], '')", put: '' },
  resultSentOnce: { find: 'await onFailure(error)', put: 'await Promise.reject(error)' },
  endOfRunSentOnce: { find: 'if (!this.isRefused)', put: 'if (false)' },
  nothingLogged: { find: "this.warnings.warn('REDIS_REFUSING',", put: 'void (' },
} satisfies Record<string, Patch>;
