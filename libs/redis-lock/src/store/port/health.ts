import type { LockProblem } from '../../shared/health.js';

/** The optional part of a store that supports health checks. Implement both methods or neither. */
export interface HealthStore {
  /**
   * Checks whether locks can be acquired, without changing anything. It never rejects, and resolves within `withinMs`.
   */
  ping?(withinMs: number): Promise<PingReply>;

  /** Returns the problems that the store already knows of, without contacting a server. */
  problems?(): readonly LockProblem[];
}

/** The reply of {@link LockStore.ping}. */
export interface PingReply {
  /** The round trip of the slowest server that replied, in ms; undefined if no server replied. */
  readonly roundTripMs: number | undefined;
  /** All problems, including those that `problems()` returns. */
  readonly problems: readonly LockProblem[];
}

/** The ping reply of a store without servers. */
export const ALWAYS_UP: PingReply = { roundTripMs: 0, problems: [] };
