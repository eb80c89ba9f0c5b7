import { isRetryable, retry } from '../../../engine/commands/retries.js';
import type { ScopeHandle } from '../../../engine/holding/scope-handle.js';
import { time } from '../../../shared/time.js';
import type { LockRunner } from '../../running/lock-runner.js';
import type { ScheduleConflict } from '../cron/schedule-conflict.js';
import type { ScheduleDeclaration } from '../cron/schedule-declaration.js';
import { NO_SETTINGS } from '../data/task-settings.js';
import { createStorage } from '../storage/choose-storage.js';
import type { TaskStorage } from '../storage/task-storage.js';
import { latestDeclared, NO_STATE, type TaskState } from '../data/task-state.js';
import { canRetry, type DueRun } from './task-locks.js';
import type { TaskPolicy } from '../rules/model.js';
import type { TaskRecord } from '../data/task-record.js';
import type { TaskReporter } from './task-reporter.js';
import { LONGEST_PERIOD_MS } from '../data/tick-timing.js';
import { formatError } from '../data/format-error.js';
import { withEnd } from '../data/recorded-runs.js';
import type { TaskDefinition } from '../task-definition.js';

/** The delay before retrying a failed read of the record, in ms. */
const READ_RETRY_MS = 50;

interface RecorderDeps {
  readonly policy: TaskPolicy;
  readonly reporter: TaskReporter;
  readonly declaration: ScheduleDeclaration;
  readonly conflict: ScheduleConflict;
  readonly staysRemoved: () => boolean;
  readonly inherited: TaskDefinition['inherited'];
}

/**
 * Reads and updates the record on a node that runs the task. `catchUp` and `attempts` depend on the record. A task
 * without these options runs even if the store can't keep a record.
 */
export class TaskRecorder {
  private readonly storage: TaskStorage;

  constructor(
    private readonly locks: LockRunner,
    private readonly name: string,
    private readonly deps: RecorderDeps,
  ) {
    this.storage = createStorage(locks, name);
  }

  /** @throws LockUnavailableError */
  async read(): Promise<TaskState> {
    const state = (await this.storage.read()) ?? NO_STATE;
    this.deps.conflict.compare(latestDeclared(state));
    this.deps.declaration.noteExpected(state);
    this.deps.reporter.reportRecord(state.record, state.settings);
    return state;
  }

  /**
   * Reads the state before a run. It retries during an outage until the run's deadline, because the task may be paused.
   * @throws LockUnavailableError
   */
  async readForRun(due: DueRun = {}): Promise<TaskState> {
    try {
      return await retry(() => this.read(), {
        nextDelayMs: (error) => (canRetry(due, error) ? READ_RETRY_MS : undefined),
      });
    } catch (error) {
      if (this.deps.policy.needsRecord || isRetryable(error)) throw error;
      return NO_STATE;
    }
  }

  /** Writes the record, with this node's schedule. */
  async write(lock: ScopeHandle, changed: TaskRecord): Promise<TaskRecord> {
    const { record, neededMs } = this.withSchedule(changed);
    await this.storage.write(lock, record, neededMs, !this.deps.policy.needsRecord);
    this.onWritten(lock, record);
    return record;
  }

  /** Adds this node's schedule, and returns for how long the record is needed, in ms. */
  private withSchedule(changed: TaskRecord): { record: TaskRecord; neededMs: number } {
    const { declaration } = this.deps;
    const { recovery } = this.deps.policy;
    const record = { ...changed, declared: declaration.active() ?? changed.declared };
    const periodMs = record.declared && Math.max(0, (record.declared.nextTick ?? 0) - time.wallNow());
    return { record, neededMs: recovery ? recovery.catchUpMs + (periodMs ?? LONGEST_PERIOD_MS) : (periodMs ?? 0) };
  }

  private onWritten(lock: ScopeHandle, record: TaskRecord): void {
    if (!lock.lost) this.deps.reporter.reportRecord(record);
    if (this.deps.declaration.noteDeclared()) this.locks.tasks.onChange?.(this.name);
  }

  /**
   * Records and reports the end of the record's latest run.
   * @returns whether the run is known to have ended before its lease expired.
   * @throws what the write throws, if the run has succeeded and the task depends on its record.
   */
  async writeEnd(lock: ScopeHandle, record: TaskRecord, failure?: { readonly cause: unknown }): Promise<boolean> {
    const { policy, reporter } = this.deps;
    const error = failure ? formatError(failure.cause) : lock.lost && formatError(lock.lost);
    const ended = withEnd(record, error, time.wallNow(), policy.recovery);
    if (failure && policy.recovery) this.reportFailedAttempt(lock, ended, failure.cause);
    let isSuccess = !failure;
    try {
      const { record: scheduled, neededMs } = this.withSchedule(ended);
      const outcome = await this.storage.writeEnd(lock, scheduled, neededMs, !policy.needsRecord);
      this.onWritten(lock, scheduled);
      return outcome === 'stored' || outcome === 'failed';
    } catch (cause) {
      if (policy.needsRecord) isSuccess = false;
      if (policy.needsRecord && !failure) throw cause;
      reporter.reportFailure(cause);
      return false;
    } finally {
      reporter.reportRun(isSuccess, ended.runs[0]?.attempt);
    }
  }

  private reportFailedAttempt(lock: ScopeHandle, ended: TaskRecord, cause: unknown): void {
    const { reporter } = this.deps;
    const { at = 0, tick, attempt = 1, exhausted, by } = ended.runs[0] ?? {};
    if (tick === undefined || by) return;
    // If the lock is lost, the failure isn't recorded, and any node may have retried since.
    const retryAt = lock.lost ? 'lost' : Math.max(ended.open?.retryAt ?? 0, at + lock.hold.minHoldMs);
    reporter.reportFailure(cause, { tick, attempt }, exhausted ? undefined : retryAt);
    if (exhausted && !lock.lost) reporter.reportProblems([{ kind: 'exhausted', tick, attempt, cause }], ended);
  }

  /**
   * Stores this node's schedule in the settings if it's newer. Writing the record instead would need the task's lock,
   * which could make a node skip its run.
   * @param at the time up to which the ticks have been checked.
   * @param mustDeclare stores the schedule even if it isn't newer.
   * @param stoppedAt when this node last saw that its job had been stopped, if the others need to know.
   * @throws LockBusyError, and the other errors of `acquire`.
   */
  async declare(state: TaskState, at: number, mustDeclare: boolean, stoppedAt = 0): Promise<void> {
    const { declaration, staysRemoved, inherited } = this.deps;
    const declared = (mustDeclare || declaration.isNewerThan(latestDeclared(state), at)) && {
      declared: declaration.own(at),
    };
    const stopped = stoppedAt > (state.settings.stoppedAt ?? 0) && { stoppedAt };
    if (!this.storage.changeSettings || !(declared || stopped) || (state === NO_STATE && staysRemoved())) return;
    await this.storage.changeSettings((settings) => {
      // The task was removed since the state was read.
      if (settings === NO_SETTINGS && state.settings !== NO_SETTINGS && staysRemoved()) return settings;
      declaration.noteExpected({ ...state, settings });
      return { ...settings, ...declared, ...stopped };
    }, inherited);
    if (declaration.noteDeclared()) this.locks.tasks.onChange?.(this.name);
  }
}
