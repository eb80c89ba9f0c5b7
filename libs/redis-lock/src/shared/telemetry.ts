import type { LockProblem } from './health.js';
import type { LockError, LockErrorCode, LockLostError } from './lock.errors.js';
import type { RecordedRun } from './task-status.js';
import type { LockMode } from './lock-members.js';

/**
 * The interface through which a client reports its lock activity to a monitoring system. For OpenTelemetry, use
 * `openTelemetry()` from `nestjs-redis-lock/otel`. For another system, implement this interface.
 *
 * The methods are called on the hot path, so they must be fast. If a method throws, a warning is logged, and the lock
 * isn't affected.
 */
export interface LockTelemetry {
  /**
   * Called when a lock client starts. Return the listener that receives that client's lock events. If `observe` throws,
   * the code that creates the client gets the error.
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
  /**
   * Announces a lock before its first use, so that you can start its counters at 0. It's called at startup for each key
   * template of a lock decorator, and for each call of `locks.guard`. A key that comes from a function isn't announced.
   */
  expected?(lock: ExpectedLock): void;
  /**
   * Called when a caller asks for a lock. Return a listener that is told how this request ends, or undefined to ignore
   * the request.
   */
  acquiring?(lock: ObservedLock): AcquireTelemetry | undefined;
  /**
   * Called when a call with the option `coalesce` shares the result of another call, instead of running its own work.
   */
  coalesced?(lock: ObservedLock): void;
  /** A lease was renewed, or the renewal failed with `error` and will be retried. */
  renewed?(lock: ObservedLock, error: unknown): void;
  /** A scheduled task was due on this node. */
  taskDue?(run: TaskRun): void;
  /** Ticks of a task didn't run as planned. */
  taskProblem?(problem: TaskProblemCount): void;
  /** This node has read or written the record of a task. */
  taskRecorded?(history: TaskHistory): void;
  /**
   * Called when a scheduled task has been removed with `removeTask`, on any node. It's called even if this node never
   * had that task. A removed task can come back: treat it as existing again if `expected` or `taskDue` is later called
   * for it.
   */
  taskRemoved?(task: Pick<TaskRun, 'template'>): void;
  /** The store has replied to a command, or the command has failed. */
  answered?(command: StoreCommand): void;
  /** The client has closed. Nothing is reported any more. */
  closed?(): void;
}

/** A lock that a caller wants or holds. */
export interface ObservedLock {
  /**
   * The lock's full key, such as `order:7`. The number of different keys is unbounded, so use `template` as a metric
   * attribute instead.
   */
  readonly key: string;
  /** The key without its values, such as `order:<>`. There are only a few. */
  readonly template: string;
  readonly mode: LockMode;
  /**
   * True if the caller is a candidate in a leader election. A candidate waits for as long as another node is the
   * leader, so a long wait is normal.
   */
  readonly isCandidate?: true;
}

/** The lock of a method of the application. */
export interface ExpectedLock extends Omit<ObservedLock, 'key'> {
  /** Whether it's the lock of a scheduled task. */
  readonly isTask: boolean;
}

/**
 * A listener for the events of one request for a lock, which you return from `ClientTelemetry.acquiring`. Each request
 * ends with exactly one call of `acquired`, `refused` or `dropped`.
 *
 * These methods may run in the async context of another caller. If you need something from the caller's context, such
 * as the active span, read it in `acquiring`.
 */
export interface AcquireTelemetry {
  /** The caller has to wait, because another caller holds the lock or is ahead in the queue. Called once at most. */
  waiting?(): void;
  /**
   * Called when the caller has acquired the lock. Return a listener for the events while the caller holds the lock, or
   * undefined to ignore those events.
   */
  acquired?(how: Acquired): HoldTelemetry | undefined;
  /** The caller doesn't get the lock. */
  refused?(how: Refused): void;
  /**
   * Called when a request for a lock ends without the lock, although that isn't a failure of the call. For example:
   * - An idempotent call has found the stored result of an earlier call, so it has no work to run.
   * - The caller is locking several keys together, and this attempt at one of the keys ended without the lock. The call
   *   as a whole may still try again.
   */
  dropped?(): void;
}

interface Waited {
  readonly waitedMs: number;
  /**
   * A promise of the trace context ({@link HoldTelemetry.trace}) of the holder that this caller waited for. That holder
   * can be in any process. The promise resolves to undefined if the trace is unknown, and never rejects. If the caller
   * waited for less than 50 ms, or not at all, `behind` itself is undefined.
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
  /**
   * True if not getting the lock is a normal result for this caller, rather than an error. That's the case with
   * `tryAcquire`, `onBusy: 'skip'` and scheduled tasks, for example.
   */
  readonly isExpected: boolean;
}

/** Receives the events of one hold: the time during which a caller has a lock. */
export interface HoldTelemetry {
  /**
   * Set this to the W3C `traceparent` of the holder's span, so that the spans of waiting callers can link to that span.
   * A caller in any process that waits for this lock for 50 ms or more can read the value from `Acquired.behind`.
   */
  readonly trace?: string | undefined;
  /**
   * Wraps the code that runs under the lock, so that you can run it in your own context, such as the holder's span.
   * Call `work` exactly once, and return its result. `run` can be called several times for one lock, as for each step
   * of an async iterable.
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
