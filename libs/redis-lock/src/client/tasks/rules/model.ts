// What the rules get and return. `decide.ts` explains the terms. Times are in ms since 1970.
import type { LockError } from '../../../shared/lock.errors.js';
import type { LockState } from '../../../store/lock-store.js';
import type { NewRun } from '../data/recorded-runs.js';
import type { Attempt, TaskRecord } from '../data/task-record.js';
import type { TaskState } from '../data/task-state.js';
import type { Recovery } from '../data/task-options.js';
import type { Schedule, TickRange } from '../data/schedule.js';
import type { Timing } from '../data/tick-timing.js';

/** The options of a task as they apply on one client, with its defaults and its store. */
export interface TaskPolicy {
  /** Whether the store keeps records of tasks. */
  readonly storeKeepsRecords: boolean;
  /** Undefined for a *plain* task, which has neither `catchUp` nor `attempts`. */
  readonly recovery: Recovery | undefined;
  /** Whether a run fails if it can't be recorded. */
  readonly needsRecord: boolean;
  /** Whether a tick stays with the node that has got its lock, because no other would take it over. */
  readonly ownsClaimedTick: boolean;
  /** The period of a task that runs at intervals. */
  readonly intervalMs: number | undefined;
  readonly minHoldMs: number;
  /** Whether the task sets `minHold` itself. */
  readonly hasOwnMinHold: boolean;
}

/** What one node has observed of a cron schedule. Only its `JobTracker` changes it. */
export interface ScheduleView {
  readonly schedule: Schedule;
  /** When the node first saw the job with that schedule. */
  readonly noticedAt: number;
  /** When the node's lock client was created. */
  readonly upSince: number;
  /** The upcoming tick when the node last woke. */
  readonly next: number;
  /** The first and last tick that fired here and aren't in the record yet, and when the call for the last one came. */
  readonly fired?: { readonly firstTick: number; readonly tick: number; readonly calledAt: number } | undefined;
  /** The latest tick that some node is known to have started, even without a record. */
  readonly lastStartedTick: number;
  /** When the job was last seen stopped or deleted, and when a tick last passed in that state. */
  readonly stoppedAt: number;
  readonly stoppedTicksUntil: number;
}

/** What a decision depends on. */
export interface Facts extends TaskState {
  readonly policy: TaskPolicy;
  /** Undefined if the cron job is missing or stopped, and for a run that doesn't come from it. */
  readonly view: ScheduleView | undefined;
  readonly now: number;
}

/** A check doesn't hold the task's lock, so it needs to know more. */
export interface CheckFacts extends Facts {
  /** A time before the state was read. The state says nothing about later ticks. */
  readonly readAt: number;
  /** Whether the application has stopped or deleted a job that ran on this node. */
  readonly wasStopped: boolean;
  /** The start of the run that is going on this node. */
  readonly ownRunAt: number | undefined;
  /** See {@link CheckDecision.watchUntil}. Undefined at the node's first check. */
  readonly watchUntil: number | undefined;
  /** The task's lock, if it was inspected. */
  readonly lock?: LockState | undefined;
}

/** A run that someone asks for. */
export interface RunRequest extends Timing {
  /** The operator's name, for a run by hand. */
  readonly by?: string | undefined;
  /** For a run by hand from a listener: the record at the time of its event. Later runs push earlier ones out. */
  readonly reported?: TaskRecord | undefined;
  /** Set if the node starts it by itself, for `catchUp` or `attempts`. */
  readonly attempt?: number | undefined;
}

/** A tick that didn't run as planned. */
export type TaskProblem =
  | (TickRange & { readonly kind: 'missed' })
  | { readonly kind: 'abandoned'; readonly tick: number | undefined; readonly attempt: number; readonly by?: string }
  | (Attempt & { readonly kind: 'exhausted'; readonly cause: unknown });

/** Why a node doesn't start a run. If no field is set, another run has priority. */
export interface Skipped {
  readonly error?: LockError;
  /** The tick, if some node has it or has had it. */
  readonly takenTick?: number | undefined;
  readonly isPaused?: true;
}

/** What the record calls for, provided that no run is going. */
export interface Plan {
  /** The record once the problems are reported, and before a run starts. */
  readonly record: TaskRecord;
  readonly problems: readonly TaskProblem[];
  /** The catch-up or retry that is due now. */
  readonly dueAttempt?: Attempt | undefined;
  /** Whether a tick still waits for a run, now or later. */
  readonly isPending: boolean;
}

/** What the holder of the task's lock does. */
export interface Decision extends Pick<Plan, 'record' | 'problems'> {
  readonly run: NewRun | Skipped;
}

/** The locks that a check must inspect before it can decide. */
export interface Inspection {
  /** The task's lock, which is free if a run has crashed. */
  readonly taskLock?: boolean;
  /** A tick whose lock is in its cooldown if some node has started it. */
  readonly tick?: number | undefined;
}

/** What a check does. */
export type CheckDecision = {
  /**
   * A run that was going at this node's startup may be that of a crashed node, so it's watched until its lease would
   * end. 0 after that.
   */
  readonly watchUntil?: number;
} & (
  | {
      /** Nothing is left to do until the next tick. */
      readonly action: 'settle';
      /** Whether to declare this node's schedule even if the stored one is as new. */
      readonly mustDeclare: boolean;
    }
  | { readonly action: 'wait' }
  | {
      /** Take the task's lock and decide again. */
      readonly action: 'lock';
      /** Undefined if there are only problems to report. */
      readonly run?: RunRequest | undefined;
      /** If set, the node first makes sure that the lock is free for such a run, and that no call here wants it. */
      readonly ifFreeFor?: Timing;
    }
);

/** The decisions in which plain and recovering tasks differ. */
export interface TaskKind {
  /** @param starting the tick that this node is about to start, after which no earlier one will. */
  plan(facts: Facts, starting?: number): Plan;
  /** What becomes of a call for a tick that the plan doesn't ask for, and that isn't paused. */
  decideCall(facts: Facts, tick: number): NewRun | Skipped;
  decideInspection(facts: CheckFacts): Inspection;
  decideCheck(facts: CheckFacts): CheckDecision;
}
