import { hostname } from 'node:os';
import type { ScopeHandle } from '../../engine/holding/scope-handle.js';
import { backoffDelay } from '../../shared/backoff.js';
import { RETENTION } from '../../shared/duration.js';
import { time } from '../../shared/time.js';
import type { LockKey } from '../key/lock-key.js';
import { StoredResults } from '../kinds/stored-results.js';
import type { LockRunner } from '../running/lock-runner.js';
import {
  historyKey,
  KEPT_MS,
  KEPT_RUNS,
  lastSuccessOf,
  NO_RECORD,
  parseHistory,
  parseRecord,
  type Attempt,
  type TaskRecord,
} from './task-record.js';

/** The pauses between the attempts at a tick. */
const BACKOFF = { initialMs: 1_000, maxMs: 60_000 };

/** Reads and writes a task's record. It's stored like the result of an idempotent call: only by the lock's owner. */
export class TaskLedger {
  private readonly results: StoredResults;

  /** @param neededMs how long from now the record may be needed to catch up the next tick. */
  constructor(
    private readonly locks: LockRunner,
    private readonly key: LockKey,
    private readonly neededMs: () => number,
  ) {
    this.results = new StoredResults(locks.parts, locks.engine);
  }

  /** @throws LockUnavailableError */
  async read(): Promise<TaskRecord> {
    const { text } = this.key;
    const { engine } = this.locks;
    const record = parseRecord(await engine.ask(text, async ({ answers }) => answers?.read(text)));
    if (record !== NO_RECORD) return this.publish(record);
    const runs = parseHistory(await engine.ask(text, async (store) => store.readTrace?.(historyKey(text))));
    return this.publish({ ...record, runs, lastSuccess: lastSuccessOf(runs) });
  }

  /** Retries for as long as the lock is held. If it's lost, the record stays as it is, and `lock.lost` says so. */
  async write(lock: ScopeHandle, record: TaskRecord): Promise<TaskRecord> {
    const keepMs = Math.ceil(Math.min(KEPT_MS + this.neededMs(), RETENTION.max ?? Infinity));
    await this.results.write(lock, JSON.stringify(record), keepMs);
    return lock.lost ? record : this.publish(record);
  }

  /** Records the start of an attempt, or without one, of a run by hand. */
  async start(lock: ScopeHandle, record: TaskRecord, attempt: Attempt | undefined): Promise<TaskRecord> {
    const run = { at: time.wallNow(), failed: false, host: hostname(), pid: process.pid, ...attempt };
    return this.write(lock, {
      ...record,
      ...(attempt && { tick: Math.max(record.tick, attempt.tick), open: attempt }),
      runs: [run, ...record.runs].slice(0, KEPT_RUNS),
    });
  }

  /** Records the end of the run that {@link start} added. */
  async end(lock: ScopeHandle, record: TaskRecord, outcome: 'succeeded' | 'failed' | 'exhausted'): Promise<void> {
    const now = time.wallNow();
    const failed = outcome !== 'succeeded';
    const runs = record.runs.map((run, index) =>
      index === 0
        ? { ...run, ms: Math.max(0, now - run.at), failed, ...(outcome === 'exhausted' && { exhausted: true }) }
        : run,
    );
    let { open } = record;
    if (open && runs[0]?.tick !== undefined) {
      open =
        outcome === 'failed'
          ? { ...open, retryAt: Math.round(now + backoffDelay(open.attempt - 1, BACKOFF)) }
          : undefined;
    }
    await this.write(lock, { ...record, open, runs, lastSuccess: failed ? record.lastSuccess : now });
  }

  private publish(record: TaskRecord): TaskRecord {
    const { lastSuccess, missed, runs } = record;
    this.locks.engine.monitor.taskRecorded({ template: this.key.template, lastSuccess, missed, runs });
    return record;
  }
}
