import type { LockSettings } from '../../../engine/model/settings.js';

/**
 * The settings of a lock that is held for only a few commands. A node that dies delays the task by this lease at most.
 */
export const BRIEF_LOCK = {
  ttlMs: 4_000,
  waitMs: 0,
  minHoldMs: 0,
  maxHoldMs: Infinity,
  reentrant: false,
} satisfies Partial<LockSettings>;
