import type { LockSettings } from '../../../engine/model/settings.js';
import type { ScopeHandle } from '../../../engine/holding/scope-handle.js';
import type { Hold, Lease } from '../../../engine/holding/hold.js';
import { isRetryable } from '../../../engine/commands/retries.js';
import { now } from '../../../shared/clock.js';
import { RETENTION } from '../../../shared/duration.js';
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
import { historyKey, settingsKey, taskKey } from '../data/task-keys.js';
import { isRunning, KEPT_MS, NO_RECORD, parseHistory, parseRecord, type TaskRecord } from '../data/task-record.js';
import { NO_SETTINGS, parseSettings, type TaskSettings } from '../data/task-settings.js';
import type { TaskState } from '../data/task-state.js';

/**
 * The settings of a lock that is held for only a few commands. A node that dies delays the task by this lease at most.
 */
export const BRIEF_LOCK = {
  ttlMs: 4_000,
  waitMs: 0,
  minHoldMs: 0,
  maxHoldMs: Infinity,
  reentrant: false,
  emitsNoEvents: true,
  isManaged: true,
} satisfies Partial<LockSettings>;

/**
 * Reads and writes the stored state of one task. Like the result of an idempotent call, the state is written under a
 * lock.
 */
export class TaskRecordStore {
  /** Replaces the record on stores that can't keep one. */
  private local: TaskRecord | undefined;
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

  /**
   * Returns undefined if the store knows nothing about the task.
   * @throws LockUnavailableError
   */
  async read(): Promise<TaskState | undefined> {
    const [stored, settings] = await Promise.all([this.readText(taskKey(this.name)), this.readSettings()]);
    this.hasRecord = stored !== undefined;
    const record = parseRecord(stored) ?? (await this.readHistory()) ?? this.local;
    return (record ?? settings) && { record: record ?? NO_RECORD, settings: settings ?? NO_SETTINGS };
  }

  /**
   * Writes the record, and retries for as long as the lock is held. If the lock is lost, the record stays unchanged and
   * `lock.lost` is set.
   * @param neededMs the minimum time to keep the record, from now.
   * @throws LockUnavailableError if the store fails permanently.
   */
  async write(lock: ScopeHandle, record: TaskRecord, neededMs: number): Promise<void> {
    await writeWhileHeld(this.locks.engine, toWrite(lock, record, neededMs));
  }

  /** Like {@link write}, for the end of a run. Returns undefined if the store keeps no record of this task. */
  async writeEnd(
    lock: ScopeHandle,
    record: TaskRecord,
    neededMs: number,
    isOptional: boolean,
  ): Promise<WriteOutcome | undefined> {
    const { engine, warnings, deps } = this.locks;
    this.resendable.delete(lock.hold.lease);
    if (deps.store.answers && !this.isRefused)
      return recordFinishedWork(engine, warnings, { ...toWrite(lock, record, neededMs), isOptional });
    await this.tryWrite(lock, record, neededMs);
    return undefined;
  }

  /** Like {@link write}, for a task that can run without its record. Never rejects. */
  async tryWrite({ key, hold, remainingMs }: ScopeHandle, record: TaskRecord, neededMs: number): Promise<void> {
    const { engine, deps } = this.locks;
    const { answers } = deps.store;
    const keepMs = retentionFor(neededMs);
    if (!answers) return this.writeHistory(hold, record, keepMs);
    const command = { key, member: hold.lease.member, token: hold.lease.token, answer: JSON.stringify(record), keepMs };
    this.resendable.set(hold.lease, command);
    const writing = engine.send(key, async () => this.resendable.get(hold.lease) === command && answers.keep(command));
    // A run must not lose its lock because this write is slow.
    const late = (): Error => new LockUnavailableError(key, 'the record was not written in time');
    const written = withTimeout(writing, Math.min(remainingMs / 2, 3 * deps.settings.commandTimeoutMs), late);
    this.isRefused = await written.then(
      () => false,
      (error: unknown) => !isRetryable(error) || !this.hasRecord,
    );
  }

  /**
   * Changes the settings, under a lock of their own.
   * @param request how long to wait for that lock, and for which replicas.
   * @throws LockBusyError, LockTimeoutError, LockUnavailableError, LockShutdownError, LockLostError
   */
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
    const { engine, deps } = this.locks;
    const { answers } = deps.store;
    return answers && engine.send(key, async () => answers.read(key));
  }

  /** Reads the runs that are stored without a record. No decision depends on them, so a failure returns undefined. */
  private async readHistory(): Promise<TaskRecord | undefined> {
    const { engine, deps } = this.locks;
    if (!deps.store.readTrace) return undefined;
    const key = historyKey(this.name);
    return parseHistory(
      await engine.send(key, async (store) => store.readTrace?.(key), { once: true }).catch(() => undefined),
    );
  }

  /**
   * Stores the runs without a record. These writes can arrive in any order, so a run is only written once it has ended.
   */
  private writeHistory({ lease }: Hold, record: TaskRecord, keepMs: number): void {
    if (record.runs.some(isRunning)) return;
    const { runs, lastSuccess, lastFailure } = record;
    this.local = { ...NO_RECORD, runs, lastSuccess, lastFailure };
    const command = { key: historyKey(this.name), text: JSON.stringify(runs), keepMs };
    const { engine, deps } = this.locks;
    const sentAt = now();
    const resend = async (): Promise<void> => {
      const storedAt = (await this.readHistory())?.runs[0]?.at ?? 0;
      if (storedAt < (runs[0]?.at ?? 0)) await deps.store.keepTrace?.(command);
    };
    deps.store.keepTrace?.(command).catch((error: unknown) => {
      if (error instanceof LockUnavailableError)
        engine.releases.resend(lease, { kind: 'record', error, sentAt }, resend);
    });
  }
}

function toWrite({ hold }: ScopeHandle, record: TaskRecord, neededMs: number): RecordWrite {
  return { hold, text: JSON.stringify(record), keepMs: retentionFor(neededMs) };
}

function retentionFor(neededMs: number): number {
  return Math.ceil(Math.min(KEPT_MS + Math.max(0, neededMs), RETENTION.max ?? Infinity));
}
