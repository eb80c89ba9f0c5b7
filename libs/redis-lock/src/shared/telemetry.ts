import type { LockProblem } from './health.js';
import type { LockError, LockErrorCode, LockLostError } from './lock.errors.js';
import type { RecordedRun } from './task-status.js';
import type { LockMode } from './lock-members.js';

/**
 * Passes a client's lock activity to a monitoring system. `openTelemetry` from `nestjs-redis-lock/otel` is one; write
 * your own for another. All methods are called on the hot path, so they must be fast. If one throws, a warning is
 * logged, and the lock isn't affected.
 */
export interface LockTelemetry {
  /**
   * Called when a client starts. Returns the listener for its locks. An error is thrown to the code that creates the
   * client.
   */
  observe(client: ObservedClient): ClientTelemetry;
}

/** A client, as telemetry sees it. */
export interface ObservedClient {
  /** The name from `RedisLockModule.forRoot({ name })`; `default` for a client without one. */
  readonly name: string;
  /** Returns the problems that the client knows of right now, without sending a command. */
  problems(): readonly LockProblem[];
  /** Returns how overdue the most urgent renewal is, in ms; 0 if none is. */
  renewalLag(): number;
}

/** Receives the events of one client's locks. Implement the methods that you need. */
export interface ClientTelemetry {
  /** Called at startup for each locked method, and by `guard`, so that the lock's counters can start at 0. */
  expected?(lock: ExpectedLock): void;
  /** A caller requests a lock. Return a listener for the outcome, or undefined to ignore this request. */
  acquiring?(lock: ObservedLock): AcquireTelemetry | undefined;
  /** A call with `coalesce` has joined the run of another call, so its own work doesn't run. */
  coalesced?(lock: ObservedLock): void;
  /** A lease was renewed, or the renewal failed with `error` and will be retried. */
  renewed?(lock: ObservedLock, error: unknown): void;
  /** A scheduled task was due on this node. */
  taskDue?(run: TaskRun): void;
  /** Ticks of a task didn't run as planned. */
  taskProblem?(problem: TaskProblemCount): void;
  /** This node has read or written the record of a task. */
  taskRecorded?(history: TaskHistory): void;
  /** Some client has removed a task, which this node may never have had. It's back once it's expected or due again. */
  taskRemoved?(task: Pick<TaskRun, 'template'>): void;
  /** The store has replied to a command, or the command has failed. */
  answered?(command: StoreCommand): void;
  /** The client has closed. Nothing is reported any more. */
  closed?(): void;
}

/** A lock that a caller wants or holds. */
export interface ObservedLock {
  /** The key. There can be any number of them, so don't use it as a metric attribute. */
  readonly key: string;
  /** The key without its values, such as `order:<>`. There are only a few. */
  readonly template: string;
  readonly mode: LockMode;
  /** Set for a candidate in an election. It stands by for as long as there is a leader, so a long wait is normal. */
  readonly isCandidate?: true;
}

/** The lock of a method of the application. */
export interface ExpectedLock extends Omit<ObservedLock, 'key'> {
  /** Whether it's the lock of a scheduled task. */
  readonly isTask: boolean;
}

/**
 * Receives the events of one request for a lock. Exactly one of `acquired`, `refused` and `dropped` ends the request.
 * They may be called in the async context of another caller, so take what you need from the caller's context in
 * `acquiring`.
 */
export interface AcquireTelemetry {
  /** The caller has to wait, because another caller holds the lock or is ahead in the queue. Called once at most. */
  waiting?(): void;
  /** The caller has acquired the lock. Return a listener for the hold, or undefined to ignore it. */
  acquired?(how: Acquired): HoldTelemetry | undefined;
  /** The caller doesn't get the lock. */
  refused?(how: Refused): void;
  /** The caller no longer needs the lock: an idempotent call has found its result, or this was a step for several keys. */
  dropped?(): void;
}

interface Waited {
  readonly waitedMs: number;
  /**
   * The {@link HoldTelemetry.trace} of the holder that the caller waited for, in this process or another one. Resolves
   * to undefined if the trace is unknown, and never rejects. Undefined if the caller didn't wait.
   */
  readonly behind: Promise<string | undefined> | undefined;
}

/**
 * How a caller got its lock:
 * - `immediate`: the lock was free
 * - `queued`: after waiting for others
 * - `handed_over`: from another caller of the same process, without Redis
 */
export type AcquirePath = 'immediate' | 'queued' | 'handed_over';

/** A lock that was acquired. */
export interface Acquired extends Waited {
  readonly path: AcquirePath;
  readonly fencingToken: number;
}

/** A lock that wasn't acquired. */
export interface Refused extends Waited {
  readonly error: LockError;
  /** Whether the caller expects that this can happen, as with `tryAcquire`, `onBusy: 'skip'` and scheduled tasks. */
  readonly isExpected: boolean;
}

/** Receives the events of one hold: the time during which a caller has a lock. */
export interface HoldTelemetry {
  /** Identifies this hold to callers that wait for it, in other processes too: a W3C `traceparent`. */
  readonly trace?: string | undefined;
  /**
   * Runs work under the lock, so that what happens inside belongs to this hold. Call `work` exactly once. The work may
   * come in several parts, as that of an async iterable does.
   */
  run?<T>(work: () => T): T;
  /** Renewals have begun to fail. Nothing is lost yet. */
  renewalFailed?(cause: unknown): void;
  /** The lock was released or lost. */
  ended?(how: HoldEnd): void;
}

/** How a hold ended. */
export interface HoldEnd {
  readonly outcome: 'released' | 'kept' | 'lost' | 'unknown';
  readonly heldMs: number;
  /** The error, if the lock was lost. */
  readonly loss: LockLostError | undefined;
}

/** A scheduled task that was due on this node. */
export interface TaskRun {
  /** The template of its key. */
  readonly template: string;
  readonly outcome: 'run' | 'skipped' | 'failed';
  /** Why it was skipped. */
  readonly code?: LockErrorCode;
  /** Set if it failed, and wasn't the first attempt at its tick. */
  readonly retry?: true;
}

/** Ticks that didn't run as planned; see the events of the same names. */
export interface TaskProblemCount {
  readonly template: string;
  readonly kind: 'missed' | 'abandoned' | 'exhausted';
  readonly count: number;
}

/** The runs of a task on all nodes. */
export interface TaskHistory {
  readonly template: string;
  /** When its last successful run ended, in ms since 1970. */
  readonly lastSuccess: number | undefined;
  /** The latest report of missed ticks. */
  readonly missed?: { readonly tick: number; readonly count: number } | undefined;
  /** The last few runs, newest first. */
  readonly runs: readonly RecordedRun[];
  /** Set while the task is paused: until when, in ms since 1970, or Infinity. */
  readonly pausedUntil?: number;
}

/** A command that was sent to the store. */
export interface StoreCommand {
  /** The name of its script, such as `acquire`. */
  readonly script: string;
  readonly durationMs: number;
  /** The error, if the command has failed. */
  readonly error: unknown;
}
