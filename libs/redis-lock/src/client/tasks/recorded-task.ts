import { inspect } from 'node:util';
import type { ScopeHandle } from '../../engine/holding/scope-handle.js';
import { isLockError, LockArgumentError, LockShutdownError } from '../../shared/lock.errors.js';
import { time } from '../../shared/time.js';
import type { LockState } from '../../store/lock-store.js';
import type { LockKey } from '../key/lock-key.js';
import type { LockRunner } from '../running/lock-runner.js';
import { isReasonToSkip, TICK_SETTINGS, type Failure, type ScheduledTask } from './scheduled-task.js';
import { TaskLedger } from './task-ledger.js';
import type { Recovery } from './task-options.js';
import { planTask, withoutRunning, type LocalView, type Plan } from './task-plan.js';
import { reportProblem } from './task-problems.js';
import type { Attempt, TaskRecord } from './task-record.js';
import { TaskWatch, type CronJobLike } from './task-watch.js';
import { lastTick, nextTick } from './tick-range.js';
import { isCronTime, TICK_WINDOW_MS, type CronTimeLike } from './tick.js';

/** A lock that is held for a few commands. If its node dies, it delays the task no longer than this lease. */
const BRIEF = { ...TICK_SETTINGS, ttlMs: 4_000, minHoldMs: 0, internal: true };

/** The period assumed by a node that has no job: it runs tasks only by hand, or its shutdown has deleted the job. */
const UNKNOWN_PERIOD_MS = 366 * 24 * 3_600_000;

/** How a client reaches a task without a call from the scheduler. */
export interface TaskSource {
  /** Names the task in messages: `Jobs.report`. */
  readonly called: string;
  readonly job: () => CronJobLike | undefined;
  readonly work: () => unknown;
}

/** A run whose start is in the record. */
interface Started {
  readonly lock: ScopeHandle;
  readonly record: TaskRecord;
  readonly attempt: Attempt | undefined;
}

/** A task with `catchUp` or `attempts` on one client. Its record decides which tick runs, and which attempt it is. */
export class RecordedTask {
  private readonly ledger: TaskLedger;
  readonly watch: TaskWatch;
  /** How many calls of the scheduler are trying to start their tick. */
  private firing = 0;

  /** @throws LockArgumentError if the store can't keep the record. */
  constructor(
    private readonly locks: LockRunner,
    private readonly task: ScheduledTask,
    private readonly recovery: Recovery,
    private readonly source: TaskSource,
  ) {
    if (!locks.parts.store.answers) {
      throw new LockArgumentError(
        `${source.called}: "catchUp" and "attempts" need a store that can keep a record of runs ("answers"). ` +
          'Use a single Redis, Sentinel or Cluster instead of "nodes", or remove these options.',
        task.key.text,
      );
    }
    this.ledger = new TaskLedger(
      locks,
      task.key,
      () => recovery.catchUpMs + (source.job() ? (this.periodAfter(time.wallNow()) ?? 0) : UNKNOWN_PERIOD_MS),
    );
    this.watch = new TaskWatch({
      lanes: locks.tasks.checks,
      job: () => (locks.tasks.isStarting ? undefined : source.job()),
      check: async (view) => this.check(view),
      failed: (error) => (isTransient(error) ? undefined : this.log(error)),
      isOver: () => locks.engine.isShuttingDown,
    });
  }

  /** Handles a tick that has fired on this node. Returns undefined if the node runs nothing now. */
  async fire<T>(cron: CronTimeLike, tick: number, work: () => T | PromiseLike<T>): Promise<T | undefined> {
    const { locks, task } = this;
    const view = this.watch.viewOf(cron);
    const startBy = Math.max(tick + this.recovery.graceMs, time.wallNow() + BRIEF.ttlMs);
    view.fired = { firstTick: view.fired?.firstTick ?? tick, tick, startBy };
    let started: Started | boolean;
    this.firing++;
    try {
      started = await this.advance(view);
    } catch (error) {
      if (isLockError(error) && error.code === 'LOCK_LOST') return task.skipped(locks, 'LOCK_UNAVAILABLE');
      return task.skip(locks, this.source.called, error);
    } finally {
      this.firing--;
      this.watch.hurry();
    }
    if (typeof started === 'object') return this.finish(started, work);
    return task.skipped(locks, 'LOCK_BUSY', !view.fired || view.started >= tick ? tick : undefined);
  }

  /** Runs the work outside the schedule, under the task's lock. It settles no tick and isn't retried. */
  async runOnce<T>(lock: ScopeHandle, work: () => T | PromiseLike<T>): Promise<T> {
    let record: TaskRecord;
    try {
      record = await this.ledger.start(lock, withoutRunning(await this.ledger.read()), undefined);
      lock.assertHeld();
    } catch (error) {
      await lock.releaseUnused();
      throw error;
    }
    return this.finish({ lock, record, attempt: undefined }, work);
  }

  private async check(view: LocalView): Promise<boolean> {
    // The scheduler's call comes first: it has the arguments, and waits for the result or the error.
    const started = await this.advance(view, () => this.firing > 0);
    if (typeof started === 'boolean') return started;
    // No scheduler is there to log the error.
    this.finish(started, this.source.work).catch((error: unknown) => this.log(error));
    return false;
  }

  /** Starts the run that is due. If this node gets none, returns whether the task is settled until its next tick. */
  private async advance(view: LocalView, yields?: () => boolean): Promise<Started | boolean> {
    const { locks, task } = this;
    this.refuseInShutdown();
    const stored = await this.ledger.read();
    await this.noteStarted(view, stored);
    const { run, record, isSettled } = this.plan(stored, view);
    if (!run && isSame(record, stored)) return isSettled;
    // Asking for a busy lock every few seconds would count as contention.
    if ((await this.inspect(task.key)).status === 'held' || yields?.()) return false;
    this.refuseInShutdown();
    const lock = run
      ? await task.lock(locks, { tick: run.tick, periodMs: this.periodAfter(run.tick) }, 0)
      : await locks.takeTick(task.key, BRIEF);
    let started: Started | undefined;
    try {
      started = await this.carryOut(lock, view, run !== undefined);
      return started ?? false;
    } finally {
      if (!started) await lock.releaseUnused();
    }
  }

  /** Plans again, now that nobody else can change the record. */
  private async carryOut(lock: ScopeHandle, view: LocalView, mayRun: boolean): Promise<Started | undefined> {
    const { locks, task, ledger } = this;
    const stored = await ledger.read();
    const { run, record, problems } = this.plan(stored, view);
    const attempt = mayRun ? run : undefined;
    // Nodes that keep no record go by the lock of the tick.
    const tickLock = attempt?.attempt === 1 ? await locks.takeTick(task.tickKey(attempt.tick), BRIEF) : undefined;
    try {
      lock.assertHeld();
      // Before the write, so that a crash in between repeats a report instead of losing it.
      for (const problem of problems) reportProblem(locks, task.key, this.source.called, problem);
      if (attempt && !locks.engine.isShuttingDown) {
        const started = await ledger.start(lock, record, attempt);
        lock.assertHeld();
        // The write may have waited out an outage. If a shutdown has begun since, it's undone below.
        if (!locks.engine.isShuttingDown) {
          if (tickLock) await keepClosed(tickLock);
          return { lock, record: started, attempt };
        }
      }
      if (attempt || !isSame(record, stored)) await ledger.write(lock, record);
      this.refuseInShutdown();
      return undefined;
    } finally {
      await tickLock?.release();
    }
  }

  private async finish<T>({ lock, record, attempt }: Started, work: () => T | PromiseLike<T>): Promise<T> {
    const { locks, task, ledger, source } = this;
    const end = async (failure: Failure | undefined): Promise<void> => {
      if (!failure) return ledger.end(lock, record, 'succeeded');
      const isLast = attempt && attempt.attempt >= this.recovery.attempts;
      if (isLast && !lock.lost)
        reportProblem(locks, task.key, source.called, { kind: 'exhausted', ...attempt, ...failure });
      await ledger.end(lock, record, isLast ? 'exhausted' : 'failed').catch((error: unknown) => this.log(error));
    };
    const whileHeld = (): T | PromiseLike<T> => {
      lock.assertHeld();
      return work();
    };
    return task.complete(locks, lock, source.called, whileHeld, attempt, end).finally(() => this.watch.hurry());
  }

  /** A tick's lock rests, with the token 0, once a node has started it. That is all that a node without a record leaves. */
  private async noteStarted(view: LocalView, record: TaskRecord): Promise<void> {
    const now = time.wallNow();
    if (view.fired && view.fired.tick <= record.tick && record.tick <= now) view.fired = undefined;
    const tick = lastTick(view.cron, Math.max(view.started, record.tick, now - 2 * TICK_WINDOW_MS), now);
    if (tick === undefined) return;
    const state = await this.inspect(this.task.tickKey(tick));
    if (state.status === 'held' && state.token === 0) view.started = Math.max(view.started, tick);
  }

  private plan(record: TaskRecord, view: LocalView): Plan {
    return planTask(record, view, this.recovery, time.wallNow());
  }

  private async inspect({ text }: LockKey): Promise<LockState> {
    return this.locks.ask(text, async (store) => store.inspect(text));
  }

  private periodAfter(at: number): number | undefined {
    const cron = this.source.job()?.cronTime;
    const next = isCronTime(cron) ? nextTick(cron, at) : Infinity;
    return next === Infinity ? undefined : next - at;
  }

  private refuseInShutdown(): void {
    if (this.locks.engine.isShuttingDown) throw new LockShutdownError(this.task.key.text);
  }

  private log(error: unknown): void {
    this.locks.warnings.warn('TASK_FAILED', `${this.source.called} failed: ${inspect(error)}`);
  }
}

/** Makes a tick's lock rest after its release. If that fails, the record still excludes every node that reads it. */
async function keepClosed(tickLock: ScopeHandle): Promise<void> {
  await tickLock.extend(TICK_WINDOW_MS).catch(() => undefined);
  tickLock.hold.minHoldMs = TICK_WINDOW_MS;
}

function isTransient(error: unknown): boolean {
  return isLockError(error) && (isReasonToSkip(error) || error.code === 'LOCK_LOST');
}

function isSame(one: TaskRecord, other: TaskRecord): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}
