// The dashboard's page imports this file too, so it imports nothing.

/**
 * The reason for a problem that `health()` reports. With these reasons, the status is `down`:
 * - `unreachable`: Redis can't be reached, or doesn't reply in time.
 * - `refusing`: Redis replies, but can't keep locks. For example, the server is a replica, is out of memory, denies
 *   permission, or has lost the replicas that must confirm locks by default.
 * - `shutdown`: the client is shutting down or closed.
 *
 * With these reasons, locks still work, but not as well as they should:
 * - `polling`: Redis can't notify waiting callers of their turn, so they poll. This shows only once a caller has had to
 *   wait.
 * - `renewal_overdue`: a held lock isn't renewed in time, because Redis doesn't reply or the event loop is blocked.
 * - `node_away`: some Redis servers can't be reached. With Redlock, a majority is still left. In a Cluster, keys on the
 *   missing masters can't be locked.
 * - `replicas_missing`: fewer replicas work than the option `replicas` asks for, or Redis doesn't allow waiting for
 *   replicas.
 * - `partly_refusing`: some commands keep failing, because a permission is missing or Redis is overloaded. It's also
 *   reported if idempotent calls fail because Redis evicts keys.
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
   * Whether your locks survive a blocked event loop:
   * - `thread`: a worker thread renews the locks while the event loop is blocked.
   * - `main`: that thread is turned off or can't run. To log why it can't run, set the option `watchdog: 'thread'`.
   *
   * The value doesn't affect the health status.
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
