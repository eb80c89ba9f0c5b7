// The dashboard's page imports this file too, so it imports nothing.

/** A scheduled task as all nodes know it. Times are in ms since 1970. */
export interface TaskStatus {
  readonly name: string;
  /** Its state, and what needs attention. */
  readonly health: TaskHealth;
  /** Such as `0 2 * * * Europe/Paris` or `every 60000 ms`; undefined if no node has declared a schedule. */
  readonly schedule: string | undefined;
  /** Undefined for an interval. A time in the past means that no node has checked the task since then. */
  readonly nextTick: number | undefined;
  /** The last 20, the latest first. A run that has no `ms` and isn't `abandoned` is running now. */
  readonly runs: readonly RecordedRun[];
  /** When the last successful run ended. */
  readonly lastSuccess: number | undefined;
  /** The latest run that failed, even if it's no longer among `runs`. */
  readonly lastFailure: RecordedRun | undefined;
  /** The latest report of missed ticks. */
  readonly missed: { readonly tick: number; readonly count: number } | undefined;
  /** The attempt that follows a failed one, and when it's due. */
  readonly retry: { readonly tick: number; readonly attempt: number; readonly at: number } | undefined;
  /** Set while the task is paused. `until` is undefined for a pause that lasts until `resumeTask`. */
  readonly pause: { readonly since: number; readonly until: number | undefined; readonly by: string } | undefined;
  /** Set if the last pause was ended with `resumeTask`. */
  readonly resumed: { readonly at: number; readonly by: string } | undefined;
}

/** How a task is doing. Times are in ms since 1970. */
export interface TaskHealth {
  /** The first of these that applies. */
  readonly state:
    'overdue' | 'failed' | 'missed' | 'overrunning' | 'retrying' | 'paused' | 'stopped' | 'running' | 'ok';
  /** When a run was due that no node has started or explained. Usually, no node is up. */
  readonly overdueSince?: number | undefined;
  /** The first tick that the current run has outlasted. */
  readonly overrunSince?: number | undefined;
  /** Whether a tick has passed since the application stopped or deleted the job. */
  readonly isStopped?: boolean | undefined;
  /** The last run if it failed, or else the failure of the last tick, until a run for that tick succeeds. */
  readonly failure?: RecordedRun | undefined;
  /** Set if the last tick was missed, until a run for that tick succeeds. */
  readonly missed?: { readonly tick: number; readonly count: number } | undefined;
  /** The ticks that are known to have failed or been missed, and aren't done or running. The latest comes first. */
  readonly undoneTicks: readonly number[];
  /** The one of `undoneTicks` that `failure` or `missed` is about, unless a retry follows. Pass it to `runTask`. */
  readonly tickToRerun?: number | undefined;
}

/** One run of a scheduled task. */
export interface RecordedRun {
  /** When it began, in ms since 1970. */
  readonly at: number;
  /** How long it took; absent while it runs, and if it was abandoned. */
  readonly ms?: number;
  readonly failed: boolean;
  /** Whether its node died or lost the lock. */
  readonly abandoned?: boolean;
  /** Whether it failed and was the last attempt at its tick. */
  readonly exhausted?: boolean;
  readonly host: string;
  readonly pid: number;
  /** Its error and the causes, on one line of up to 400 characters. */
  readonly error?: string;
  /** Who started the run manually. */
  readonly by?: string;
  /** Whether a listener of the task's events started it, to redo its tick. */
  readonly byListener?: boolean;
  /** Absent for a run that belongs to no tick, as is `attempt`. */
  readonly tick?: number;
  readonly attempt?: number;
}
