import { isRetryable, retry } from '../../../engine/commands/retries.js';
import type { ScopeHandle } from '../../../engine/holding/scope-handle.js';
import type { LockSettings } from '../../../engine/model/settings.js';
import { elapsedSince, type Moment } from '../../../shared/clock.js';
import { COOLDOWN_HOLDER, type LockHolder } from '../../../shared/holder-messages.js';
import { LockBusyError } from '../../../shared/lock.errors.js';
import type { LockState } from '../../../store/lock-store.js';
import { time } from '../../../shared/time.js';
import { LockKey } from '../../key/lock-key.js';
import type { LockRunner } from '../../running/lock-runner.js';
import { TICK_COOLDOWN_MS } from '../data/durations.js';
import type { RunRequest, TaskPolicy } from '../rules/model.js';
import { retryOnSplitVote } from './split-vote.js';
import type { TaskDefinition } from '../task-definition.js';
import { tickKey } from '../data/task-keys.js';
import { BRIEF_LOCK } from '../storage/brief-lock.js';
import { StoredRecords } from '../storage/stored-records.js';
import { isRunning } from '../data/task-record.js';
import { cooldownFor, type Timing } from '../data/tick-timing.js';

/** The delay before a call retries a lock that a node holds only to update the record, in ms. */
const BUSY_RETRY_MS = 50;

/** A run that this node tries to start. */
export interface DueRun extends RunRequest {
  /** The deadline for retries while Redis is unavailable, in ms since 1970. */
  readonly retryUntil?: number | undefined;
  /** When this node claimed the tick. Set if no other node would take it over, so a shutdown must wait for the run. */
  readonly claimedAt?: Moment | undefined;
  /** Whether the run is known to come from the schedule, and not from a direct call. */
  readonly isFromSchedule?: boolean | undefined;
  /** Replaces the task's `wait`. */
  readonly wait?: number | undefined;
}

/** Whether a run belongs to a tick or an interval of the schedule. */
export function isScheduled({ tick, periodMs, by }: DueRun): boolean {
  return by === undefined && (tick ?? periodMs) !== undefined;
}

/** Whether a run is the first attempt at a scheduled tick. */
export function needsTickLock(due: DueRun): due is DueRun & { readonly tick: number } {
  return isScheduled(due) && due.tick !== undefined && (due.attempt ?? 1) === 1;
}

/**
 * The two locks of a run. The tick's lock is named after the tick's nominal time and has a cooldown of one minute, so a
 * node whose clock is behind finds it taken, however short the work was, with or without a record. The task's lock
 * keeps runs from overlapping.
 */
export class TaskLocks {
  /** How many of this node's checks are acquiring or holding the task's lock only to update the record. */
  recordUpdates = 0;

  constructor(
    private readonly locks: LockRunner,
    private readonly task: TaskDefinition,
    private readonly policy: TaskPolicy,
  ) {}

  /** @throws LockBusyError if the tick is taken, and the other errors of `acquire`. */
  async acquireTick(tick: number, due: DueRun): Promise<ScopeHandle> {
    const { locks } = this;
    const key = LockKey.of(tickKey(this.task.name, tick));
    // A brief lease lets other nodes take the tick over if this node dies before starting the run.
    const lease = this.policy.ownsClaimedTick ? { ...BRIEF_LOCK, ttlMs: TICK_COOLDOWN_MS } : BRIEF_LOCK;
    return retryOnSplitVote(locks, key, async () =>
      locks.acquireInternal(key, { ...lease, ...this.task.inherited, ...requestOf(due) }),
    );
  }

  /**
   * Releases a tick's lock, with a cooldown if the tick has started. If that fails, the record still keeps every node
   * that reads it from repeating the tick. Another node may still run a tick that hasn't started.
   */
  async releaseTick(tickLock: ScopeHandle, hasStarted: boolean): Promise<void> {
    if (!hasStarted) return void (await tickLock.releaseUnused());
    if (!this.policy.ownsClaimedTick) await tickLock.extend(TICK_COOLDOWN_MS).catch(() => undefined);
    tickLock.hold.minHoldMs = TICK_COOLDOWN_MS;
    await tickLock.release();
  }

  /**
   * Whether a node has started a tick in the last minute: the tick's lock is then in its cooldown, with the token 0.
   */
  async isTickInCooldown(tick: number): Promise<boolean> {
    const key = tickKey(this.task.name, tick);
    const state = await this.locks.callStore(key, async (store) => store.inspect(key));
    return state.status === 'held' && state.token === 0;
  }

  /** @throws what `acquire` throws. */
  async acquireTask(due: DueRun): Promise<ScopeHandle> {
    const { locks, task } = this;
    // Only an unscheduled direct call may re-enter a lock that its caller holds. No cooldown follows a run by hand.
    const options = { ...task.options, ...((isScheduled(due) || due.by) && { reentrant: false }) };
    const cooldown = (minHoldMs: number): number => (due.by ? 0 : cooldownFor(minHoldMs, due));
    const wait = due.wait ?? options.wait ?? 0;
    const acquire = async (waitFor = wait): Promise<ScopeHandle> =>
      locks.acquireTask(task.key, { ...options, wait: waitFor }, cooldown, requestOf(due));
    // Trim an outdated cooldown first, or the call would wait for all of it. `acquire` handles a Redis outage.
    if (wait !== 0 && due.isFromSchedule) await this.isFreeFor(due).catch(() => false);
    const isInterval = isScheduled(due) && due.tick === undefined;
    const nextDelayMs = async (error: unknown, retries: number): Promise<number | undefined> => {
      if (!(error instanceof LockBusyError) || retries * BUSY_RETRY_MS > BRIEF_LOCK.ttlMs) return undefined;
      if (due.isFromSchedule && (await this.trimCooldown(error.holder, due))) return 0;
      // The holder may be a run that isn't recorded yet. Only a tick's lock or a cooldown prevents repeating that run.
      const mayWait = isScheduled(due) && due.attempt === undefined;
      return mayWait && (await this.isBookkeeping(error.holder)) ? BUSY_RETRY_MS : undefined;
    };
    const attempt = async (): Promise<ScopeHandle> =>
      isInterval ? retryOnSplitVote(locks, task.key, acquire) : acquire();
    return retry(attempt, { nextDelayMs }).catch(async (error: unknown) => {
      if (wait === 0 || !canRetry(due, error)) throw error;
      // The outage has outlasted `wait`, but not the deadline. Once Redis is back, nodes still run a `@Timeout` in
      // turn.
      return acquire(0).catch(async (later: unknown) => {
        if (isScheduled(due) || !(later instanceof LockBusyError)) throw later;
        return acquire();
      });
    });
  }

  /** Whether the task's lock is free, after trimming any cooldown that is longer than this node would set. */
  async isFreeFor(due: Timing): Promise<boolean> {
    const state = await this.inspectTask();
    return state.status === 'free' || this.trimCooldown(state, due);
  }

  /**
   * Shortens a cooldown to the length that this node would set. Returns true if that length is 0 and the lock is now
   * free. Otherwise the shortened cooldown stays: a run may have just ended, and only the cooldown keeps an interval
   * from running again on the next node.
   */
  private async trimCooldown(found: LockHolder | undefined, due: Timing): Promise<boolean> {
    const { locks, task } = this;
    const key = task.key.text;
    const ownMs = this.policy.minHoldMs;
    const minHoldMs = cooldownFor(ownMs, due);
    const isTooLong = ({ holder, remainingMs }: LockHolder): boolean =>
      holder === COOLDOWN_HOLDER && remainingMs > Math.max(ownMs, minHoldMs);
    if (!found || !isTooLong(found)) return false;
    const command = { key, member: COOLDOWN_HOLDER, token: 0, minHoldMs };
    const { status } = await locks.callStore(key, async (store) => store.release(command));
    const left = status === 'lost' ? await this.inspectTask() : undefined;
    if (left?.status === 'held' && isTooLong(left)) {
      const message = `The task "${task.name}" was skipped, because the store can't shorten the cooldown of its earlier schedule. Force-release "${key}".`;
      locks.warnings.warn('TASK_SKIPPED', message, { once: key });
    }
    return minHoldMs === 0 && (left?.status ?? 'free') === 'free';
  }

  /** Whether a node holds the lock only to report a problem or to record a new schedule, and not for a run. */
  private async isBookkeeping(found: LockHolder | undefined): Promise<boolean> {
    const { locks, task } = this;
    // No holder is known while another caller on this node is acquiring the lock.
    const isBrief = found
      ? found.holder !== COOLDOWN_HOLDER && found.remainingMs <= BRIEF_LOCK.ttlMs
      : this.recordUpdates > 0;
    if (!isBrief || !this.policy.storeKeepsRecords) return false;
    return (await new StoredRecords(locks, task.name).read())?.record.runs.some(isRunning) === false;
  }

  async inspectTask(): Promise<LockState> {
    const { text } = this.task.key;
    return this.locks.callStore(text, async (store) => store.inspect(text));
  }
}

/** Whether a run has time left to retry after an error. */
export function canRetry(due: DueRun, error: unknown): boolean {
  return isRetryable(error) && (remainingRetryMs(due) ?? 0) > 0;
}

function requestOf(due: DueRun): Partial<LockSettings> {
  const [{ claimedAt }, retryMs] = [due, remainingRetryMs(due)];
  // A run that a listener starts must be able to wait, regardless of the task's `maxWaiters`.
  if (due.reported) return { maxWaiters: Infinity };
  if (!claimedAt) return { retryMs };
  return { retryMs: (retryMs ?? 0) + elapsedSince(claimedAt), firstRequestedAt: claimedAt, outlastsDrain: true };
}

function remainingRetryMs({ retryUntil }: DueRun): number | undefined {
  return retryUntil === undefined ? undefined : retryUntil - time.wallNow();
}
