import type { ScopeHandle } from '../../../engine/holding/scope-handle.js';
import { now } from '../../../shared/clock.js';
import { LockUnavailableError } from '../../../shared/lock.errors.js';
import type { LockRunner } from '../../running/lock-runner.js';
import { historyKey } from '../data/task-keys.js';
import { isRunning, NO_RECORD, parseHistory, type TaskRecord } from '../data/task-record.js';
import { NO_SETTINGS } from '../data/task-settings.js';
import type { TaskState } from '../data/task-state.js';
import { retentionFor, type TaskStorage } from './task-storage.js';

/** A task's finished runs, on a store that keeps no records, such as Redlock. No decision depends on them. */
export class TraceHistory implements TaskStorage {
  /** Stands in if the store has no traces either. */
  private local: TaskRecord | undefined;

  constructor(
    private readonly locks: LockRunner,
    private readonly name: string,
  ) {}

  async read(): Promise<TaskState | undefined> {
    const record = (await readHistory(this.locks, this.name)) ?? this.local;
    return record && { record, settings: NO_SETTINGS };
  }

  /**
   * These writes can arrive in any order, so a run is only written once it has ended. The task doesn't wait for the
   * write. If the write never succeeds, the dashboard omits the run.
   */
  async write({ hold: { lease } }: ScopeHandle, record: TaskRecord, neededMs: number): Promise<undefined> {
    if (record.runs.some(isRunning)) return;
    const { runs, lastSuccess, lastFailure } = record;
    this.local = { ...NO_RECORD, runs, lastSuccess, lastFailure };
    const command = { key: historyKey(this.name), text: JSON.stringify(runs), keepMs: retentionFor(neededMs) };
    const { engine, deps } = this.locks;
    const sentAt = now();
    const resend = async (): Promise<void> => {
      const storedAt = (await readHistory(this.locks, this.name))?.runs[0]?.at ?? 0;
      if (storedAt < (runs[0]?.at ?? 0)) await deps.store.keepTrace?.(command);
    };
    deps.store.keepTrace?.(command).catch((error: unknown) => {
      if (error instanceof LockUnavailableError)
        engine.releases.resend(lease, { kind: 'record', error, sentAt }, resend);
    });
  }

  async writeEnd(lock: ScopeHandle, record: TaskRecord, neededMs: number): Promise<undefined> {
    return this.write(lock, record, neededMs);
  }
}

/** Reads the runs that are stored without a record. A failure returns undefined. */
export async function readHistory({ engine, deps }: LockRunner, name: string): Promise<TaskRecord | undefined> {
  if (!deps.store.readTrace) return undefined;
  const key = historyKey(name);
  return parseHistory(
    await engine.send(key, async (store) => store.readTrace?.(key), { once: true }).catch(() => undefined),
  );
}
