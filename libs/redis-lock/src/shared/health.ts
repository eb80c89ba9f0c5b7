// The dashboard's page imports this file too, so it imports nothing.

/**
 * What is wrong with a client's locks. The status is `down` if it's one of these:
 * - `unreachable`: Redis can't be reached, or doesn't reply in time
 * - `refusing`: Redis replies but can't keep locks, such as a replica, a server without memory or permissions, or a
 *   master that has lost the replicas for which locks wait by default
 * - `shutdown`: the client is shutting down or closed
 *
 * With these, locks still work, but not as well as they should:
 * - `polling`: Redis can't tell waiting callers that it's their turn, so they poll (`backoff`). Known once a caller has
 *   had to wait
 * - `renewal_overdue`: a lease isn't renewed in time, because Redis doesn't reply or the event loop is blocked
 * - `node_away`: some of the servers can't be reached. With Redlock, a majority is left. In a Cluster, the locks of the
 *   missing masters can't be acquired
 * - `replicas_missing`: fewer replicas work than locks with `replicas` wait for, or Redis doesn't let them wait
 * - `partly_refusing`: some commands keep failing, because a permission is missing or Redis is overloaded. Or
 *   idempotent calls are refused, because Redis evicts keys
 */
export type LockProblemReason =
  | 'unreachable'
  | 'refusing'
  | 'shutdown'
  | 'polling'
  | 'renewal_overdue'
  | 'node_away'
  | 'replicas_missing'
  | 'partly_refusing';

/** Something that is wrong right now. */
export interface LockProblem {
  readonly reason: LockProblemReason;
  /** One sentence with the remedy. It contains no key, no address and no password. */
  readonly message: string;
}

/** The health of a client's locks; see `LockClient.health`. */
export interface LockHealth {
  /** `degraded`: locks work, but there are problems. `down`: no lock can be acquired. */
  readonly status: 'up' | 'degraded' | 'down';
  /** How long Redis took to reply, in ms. With several servers, it's the slowest. Undefined if none replied. */
  readonly roundTripMs: number | undefined;
  /** What is wrong. Empty if the status is `up`. */
  readonly problems: readonly LockProblem[];
  /**
   * `thread` if a blocked event loop keeps its locks, and `main` if the watchdog's thread is off or can't run. That
   * doesn't affect the status. For the reason, set the option `watchdog: 'thread'`, which logs it.
   */
  readonly watchdog: 'main' | 'thread';
}

/** The problem of a master that has enough replicas, but refuses WAIT. Its locks work without them. */
export const WAIT_REFUSED: LockProblem = {
  reason: 'replicas_missing',
  message:
    'Redis refuses WAIT, so locks wait for no replica, and a failover can lose them. Grant +wait to this user on every ' +
    'server, or set "replicas: false" to accept that.',
};

const FATAL: readonly LockProblemReason[] = ['unreachable', 'refusing', 'shutdown'];

/** The status that follows from the problems. */
export function statusOf(problems: readonly LockProblem[]): LockHealth['status'] {
  if (problems.length === 0) return 'up';
  return problems.some(({ reason }) => FATAL.includes(reason)) ? 'down' : 'degraded';
}
