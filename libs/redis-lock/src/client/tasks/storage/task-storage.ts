import type { ScopeHandle } from '../../../engine/holding/scope-handle.js';
import type { LockSettings } from '../../../engine/model/settings.js';
import { RETENTION } from '../../../shared/duration.js';
import type { WriteOutcome } from '../../idempotency/record-writer.js';
import { KEPT_MS, type TaskRecord } from '../data/task-record.js';
import type { TaskSettings } from '../data/task-settings.js';
import type { TaskState } from '../data/task-state.js';

/** Reads and writes the stored state of one task. */
export interface TaskStorage {
  /**
   * Returns undefined if the store knows nothing about the task.
   * @throws LockUnavailableError
   */
  read(): Promise<TaskState | undefined>;

  /**
   * Writes the record, and retries for as long as the lock is held. If the lock is lost, the record stays unchanged and
   * `lock.lost` is set.
   * @param neededMs the minimum time to keep the record, from now.
   * @param isOptional whether the task can run without its record. The write then gives up sooner, and never rejects.
   * @throws LockUnavailableError if the store fails permanently.
   */
  write(lock: ScopeHandle, record: TaskRecord, neededMs: number, isOptional: boolean): Promise<void>;

  /**
   * Like {@link write}, for the end of a run. Returns undefined if the store keeps no record of this task. If the end
   * is never recorded, the run is reported as `abandoned`.
   */
  writeEnd(
    lock: ScopeHandle,
    record: TaskRecord,
    neededMs: number,
    isOptional: boolean,
  ): Promise<WriteOutcome | undefined>;

  /**
   * Changes the settings, under a lock of their own. Absent if the store keeps no records.
   * @param request how long to wait for that lock, and for which replicas.
   * @throws LockBusyError, LockTimeoutError, LockUnavailableError, LockShutdownError, LockLostError
   */
  changeSettings?(change: (settings: TaskSettings) => TaskSettings, request: Partial<LockSettings>): Promise<void>;
}

/** How long to keep what is needed for `neededMs` more, in ms. */
export function retentionFor(neededMs: number): number {
  return Math.ceil(Math.min(KEPT_MS + Math.max(0, neededMs), RETENTION.max ?? Infinity));
}
