import { isRunning } from '../../client/tasks/data/task-record.js';
import { TASK_PREFIX, taskKey } from '../../client/tasks/data/task-keys.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { time } from '../../shared/time.js';
import type { Problem, TaskRow } from '../frames.js';
import { problemOf } from './problems.js';
import { toTaskRow } from './task-rows.js';
import { TaskControl } from '../../client/tasks/control/task-control.js';

/**
 * How many tasks one round reloads, and the time between two rounds with a single server, in ms. Reading a task takes 2
 * commands, and one more if it's running or overdue. If a run is recorded as running but has no lock, the task is read
 * twice.
 */
const ROUND = { tasks: 20, everyMs: 2_000 };

/** How many tasks are read at once when they are new. A page shows each batch as it arrives. */
const FIRST_READ_BATCH = 200;

/** The shortest time between two scans for tasks, in ms. */
const SCAN_EVERY_MS = 30_000;

/** A scan covers the whole database, so the pause after it is this many times as long as the scan took. */
const SCAN_PAUSE_FACTOR = 100;

export interface TaskPollerDeps {
  readonly control: Pick<TaskControl, 'keepsRecords' | 'names' | 'describe'>;
  /** The keys of the tasks that processes report, which may be newer than the last scan. */
  readonly reported: () => Iterable<string>;
  /** How many dashboard servers share the load. */
  readonly servers: () => number;
}

/**
 * Reads the records of all tasks once, then reloads a few at a time, so that the load doesn't grow with their number.
 */
export class TaskPoller {
  /** By key. */
  readonly rows = new Map<string, TaskRow>();
  /** The error of the last round, if it failed. */
  problem: Problem | undefined;
  /** When each task was last read, by key and on the wall clock. The one that has waited longest is first. */
  private readonly readAt = new Map<string, number>();
  private hasRead = false;
  private isReading = false;
  private scanAt = -Infinity;
  private roundAt = -Infinity;

  constructor(private readonly deps: TaskPollerDeps) {}

  /** Whether there may be tasks that haven't been read yet. */
  get isLoading(): boolean {
    return this.deps.control.keepsRecords && !this.hasRead;
  }

  /** Whether the store was found not to have a task. */
  isMissing(key: string): boolean {
    return !this.rows.has(key) && this.readAt.has(key);
  }

  /** Reads what is due, if anything. Call it often while a page is open. Never rejects. */
  async refresh(): Promise<void> {
    if (this.isReading || !this.deps.control.keepsRecords || time.now() < this.roundAt) return;
    this.isReading = true;
    try {
      await this.round();
      this.problem = undefined;
    } catch (error) {
      this.problem = { ...problemOf(error), unread: 'tasks' };
    } finally {
      this.roundAt = time.now() + ROUND.everyMs * this.deps.servers();
      this.isReading = false;
    }
  }

  /** Reads a task at once, because an action has just changed it. If that fails, a later round reads it. */
  async reload(name: string): Promise<void> {
    if (this.deps.control.keepsRecords) await this.read([taskKey(name)]).catch(() => undefined);
  }

  private async round(): Promise<void> {
    await this.read(this.dueKeys());
    if (time.now() >= this.scanAt) await this.scan();
    await this.readNew([...this.deps.reported()]);
  }

  private async scan(): Promise<void> {
    const began = time.now();
    const names = await this.deps.control.names().catch((error: unknown) => {
      // A custom store may be unable to list its records. The reports still name the tasks of running processes.
      if (error instanceof LockArgumentError) return [];
      throw error;
    });
    const pauseMs = Math.max(SCAN_EVERY_MS, SCAN_PAUSE_FACTOR * (time.now() - began)) * this.deps.servers();
    await this.readNew(names.map(taskKey));
    this.scanAt = time.now() + pauseMs;
    this.hasRead = true;
  }

  /** Up to half of a round goes to tasks that must have changed. The rest take turns, since any may have been paused. */
  private dueKeys(): string[] {
    const stale = [...this.readAt].filter(([key, at]) => isStale(this.rows.get(key), at)).map(([key]) => key);
    return [...new Set([...stale.slice(0, ROUND.tasks / 2), ...this.readAt.keys()])].slice(0, ROUND.tasks);
  }

  private async readNew(keys: readonly string[]): Promise<void> {
    const unread = [...new Set(keys)].filter((key) => !this.readAt.has(key));
    for (let from = 0; from < unread.length; from += FIRST_READ_BATCH)
      await this.read(unread.slice(from, from + FIRST_READ_BATCH));
  }

  private async read(keys: readonly string[]): Promise<void> {
    if (keys.length === 0) return;
    const at = time.wallNow();
    const found = await this.deps.control.describe(keys.map((key) => key.slice(TASK_PREFIX.length)));
    for (const key of keys) {
      this.rows.delete(key);
      this.readAt.delete(key);
      this.readAt.set(key, at);
    }
    for (const row of found.map(toTaskRow)) this.rows.set(row.key, row);
  }
}

/** Whether a task was running when it was read, or its tick, its retry or the end of its pause has since become due. */
function isStale(row: TaskRow | undefined, readAt: number): boolean {
  if (!row) return false;
  const { runs, nextTick, retry, pause, health } = row;
  const now = time.wallNow();
  const isTickDue = !pause && !health.overdueSince && !health.isStopped && nextTick !== undefined && nextTick <= now;
  const hasPassed = (at: number | undefined): boolean => at !== undefined && at > readAt && at <= now;
  return isTickDue || runs.some(isRunning) || hasPassed(retry?.at) || hasPassed(pause?.until);
}
