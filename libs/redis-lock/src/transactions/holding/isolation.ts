// What a transaction remembers for the rule on old snapshots.
import type { Hold } from '../../engine/holding/hold.js';
import type { MultiMap } from '../../shared/multi-map.js';

/** What a transaction reads from under `REPEATABLE READ`. */
export interface Snapshot {
  readonly takenAt: number;
  /** The locks around the statement that took it, and those that the transaction kept. Not those of a parallel call. */
  readonly holds: readonly Hold[];
}

/** What the plain reads of a transaction see. */
export interface Isolation {
  /** Undefined until the default of the connection is known. */
  level: string | undefined;
  /** The query for that default. It never rejects. */
  levelQuery?: Promise<void>;
  /** The locked or idempotent method around the start of the transaction. */
  readonly beganIn: string | undefined;
  snapshot?: Snapshot;
  /** The tables that the nested calls of a lock have written on other connections since the snapshot. */
  missed?: MultiMap<Hold, string | undefined>;
}

/** Who sends statements in a transaction: its own work, or the listeners of one event. */
export interface Sender {
  hasWritten?: boolean;
  /** Set once a stale read of this sender has passed. */
  refusal?: Error;
}
