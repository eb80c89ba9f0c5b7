import type { LockSettings } from '../../../engine/model/settings.js';
import type { ScopeHandle } from '../../../engine/holding/scope-handle.js';
import type { Lease } from '../../../engine/holding/hold.js';
import { isRetryable } from '../../../engine/commands/retries.js';
import { LockLostError, LockUnavailableError } from '../../../shared/lock.errors.js';
import { time } from '../../../shared/time.js';
import { withTimeout } from '../../../shared/timeout.js';
import { LockKey } from '../../key/lock-key.js';
import {
  recordFinishedWork,
  writeWhileHeld,
  type RecordWrite,
  type WriteOutcome,
} from '../../idempotency/record-writer.js';
import type { LockRunner } from '../../running/lock-runner.js';
import { settingsKey, taskKey } from '../data/task-keys.js';
import { NO_RECORD, parseRecord, type TaskRecord } from '../data/task-record.js';
import { NO_SETTINGS, parseSettings, type TaskSettings } from '../data/task-settings.js';
import type { TaskState } from '../data/task-state.js';
import { BRIEF_LOCK } from './brief-lock.js';
import { retentionFor, type TaskStorage } from './task-storage.js';
import { readHistory } from './trace-history.js';

/** A task's record and settings. Like the result of an idempotent call, each is written under a lock. */
export class StoredRecords implements TaskStorage {
  /** Whether the last read found a record, which shows that the store can keep one. */
  private hasRecord = false;
  /**
   * Whether the last {@link tryWrite} failed and the store may never accept a record. The task then runs without one.
   */
  private isRefused = false;
  /** The only command of each lease that {@link tryWrite} may resend. An earlier one would overwrite a newer record. */
  private readonly resendable = new WeakMap<Lease, object>();

  constructor(
    private readonly locks: LockRunner,
    private readonly name: string,
  ) {}

  async read(): Promise<TaskState | undefined> {
    const [stored, settings] = await Promise.all([this.readText(taskKey(this.name)), this.readSettings()]);
    this.hasRecord = stored !== undefined;
    const record = parseRecord(stored) ?? (await readHistory(this.locks, this.name));
    return (record ?? settings) && { record: record ?? NO_RECORD, settings: settings ?? NO_SETTINGS };
  }

  async write(lock: ScopeHandle, record: TaskRecord, neededMs: number, isOptional: boolean): Promise<void> {
    await (isOptional
      ? this.tryWrite(lock, record, neededMs)
      : writeWhileHeld(this.locks.engine, toWrite(lock, record, neededMs)));
  }

  async writeEnd(
    lock: ScopeHandle,
    record: TaskRecord,
    neededMs: number,
    isOptional: boolean,
  ): Promise<WriteOutcome | undefined> {
    const { engine, warnings } = this.locks;
    this.resendable.delete(lock.hold.lease);
    if (!this.isRefused)
      return recordFinishedWork(engine, warnings, { ...toWrite(lock, record, neededMs), isOptional });
    await this.tryWrite(lock, record, neededMs);
    return undefined;
  }

  private async tryWrite({ key, hold, remainingMs }: ScopeHandle, record: TaskRecord, neededMs: number): Promise<void> {
    const { engine, deps } = this.locks;
    const keepMs = retentionFor(neededMs);
    const command = { key, member: hold.lease.member, token: hold.lease.token, answer: JSON.stringify(record), keepMs };
    this.resendable.set(hold.lease, command);
    const writing = engine.send(
      key,
      async ({ answers }) => this.resendable.get(hold.lease) === command && answers?.keep(command),
    );
    // A run must not lose its lock because this write is slow.
    const late = (): Error => new LockUnavailableError(key, 'the record was not written in time');
    const written = withTimeout(writing, Math.min(remainingMs / 2, 3 * deps.settings.commandTimeoutMs), late);
    this.isRefused = await written.then(
      () => false,
      (error: unknown) => !isRetryable(error) || !this.hasRecord,
    );
  }

  async changeSettings(
    change: (settings: TaskSettings) => TaskSettings,
    request: Partial<LockSettings>,
  ): Promise<void> {
    const { locks } = this;
    const key = settingsKey(this.name);
    const lock = await locks.acquireInternal(LockKey.of(key), { ...BRIEF_LOCK, ...request });
    try {
      const before = (await this.readSettings()) ?? NO_SETTINGS;
      const settings = change(before);
      if (settings === before) return;
      const { member, token } = lock.hold.lease;
      const pauseEnds = settings.pauses.map(({ until }) => until ?? Infinity);
      const keepMs = retentionFor(Math.max(settings.declared?.nextTick ?? 0, ...pauseEnds) - time.wallNow());
      const command = { key, member, token, answer: JSON.stringify(settings), keepMs };
      const isKept = await locks.engine.send(key, async ({ answers }) => answers?.keep(command));
      if (!isKept) throw new LockLostError(key, 'taken', token);
    } finally {
      await lock.release();
    }
  }

  private async readSettings(): Promise<TaskSettings | undefined> {
    return parseSettings(await this.readText(settingsKey(this.name)));
  }

  private async readText(key: string): Promise<string | undefined> {
    return this.locks.engine.send(key, async ({ answers }) => answers?.read(key));
  }
}

function toWrite({ hold }: ScopeHandle, record: TaskRecord, neededMs: number): RecordWrite {
  return { hold, text: JSON.stringify(record), keepMs: retentionFor(neededMs) };
}
