// The dashboard's page imports this file too, so it imports nothing.

/** A scheduled task as all nodes know it. Times are in ms since 1970. */
export interface TaskStatus {
  readonly name: string;
  /** Its state, and what needs attention. */
  readonly health: TaskHealth;
  /**
   * The task's schedule as text, such as `0 2 * * * Europe/Paris` or `every 60000 ms`. Undefined if no node has
   * declared a schedule.
   */
  readonly schedule: string | undefined;
  /**
   * When the task is next due, in ms since 1970. A time in the past means that no node has checked the task since then.
   * Undefined for a task that runs at an interval.
   */
  readonly nextTick: number | undefined;
  /**
   * The task's last 20 runs, the latest first. A run that has no duration (`ms`) and isn't marked `abandoned` is still
   * running.
   */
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
  /**
   * Set if the task is overdue: a run was due, but no node has started it or recorded why not. The value is when that
   * run was due, in ms since 1970. The usual cause is that no node is up.
   */
  readonly overdueSince?: number | undefined;
  /** The first tick that the current run has outlasted. */
  readonly overrunSince?: number | undefined;
  /** Whether a tick has passed since the application stopped or deleted the job. */
  readonly isStopped?: boolean | undefined;
  /**
   * The task's failed run that needs attention, if there is one. If the task's last run failed, this is that run.
   *
   * A failure also stays here if the last run succeeded, but wasn't for the latest tick (the latest time that the task
   * was due), as when you rerun an older tick. If the run for the latest tick failed, this is that run, until a rerun
   * of that tick succeeds.
   */
  readonly failure?: RecordedRun | undefined;
  /** Set if the last tick was missed, until a run for that tick succeeds. */
  readonly missed?: { readonly tick: number; readonly count: number } | undefined;
  /**
   * The due times of the task's runs that are known to have failed or been missed, in ms since 1970, the latest first.
   * You can rerun the task for such a time with `runTask`. A time is left out while its rerun is running, and once its
   * rerun has succeeded.
   */
  readonly undoneTicks: readonly number[];
  /**
   * The due time of the failed or missed run that `failure` or `missed` reports, in ms since 1970. To redo that run,
   * pass the value to `runTask` as `tick`. Undefined if there is nothing to redo, or if an automatic retry will follow.
   */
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
