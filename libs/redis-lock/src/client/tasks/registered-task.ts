import { warnOfSeconds } from '../options/lock-settings.js';
import type { LockRunner } from '../running/lock-runner.js';
import { orNotObtained, type TryRunResult } from '../running/try-run.js';
import { RecordedTask, type TaskSource } from './recorded-task.js';
import type { ScheduledTask } from './scheduled-task.js';
import { isCronTime, type ScheduledCall } from './tick.js';

/** A task that a client knows by name, and can start by itself. The client holds it weakly. */
export class RegisteredTask {
  private readonly recorded: RecordedTask | undefined;
  private readonly warnIfReplaced: () => void;

  /** @throws LockArgumentError if the store doesn't support the task's options, LockWarningError. */
  constructor(
    private readonly locks: LockRunner,
    private readonly task: ScheduledTask,
    private readonly source: TaskSource,
    isReplaceable = false,
  ) {
    // Before any timer starts, and not at a tick, where nobody would handle the error.
    warnOfSeconds(locks.warnings, task.options.ttl, task.key.text);
    locks.tasks.warnIfTaken(task.key, source.called, isReplaceable);
    const recovery = locks.parts.settings.enabled ? task.recovery : undefined;
    this.recorded = recovery && new RecordedTask(locks, task, recovery, source);
    this.warnIfReplaced = locks.tasks.add(task.key, this, source.called, isReplaceable);
  }

  /** Handles a call of the task's function. Returns undefined if this node skips it. */
  async call<T>(call: ScheduledCall, work: () => T | PromiseLike<T>): Promise<T | undefined> {
    const { locks, task, source, recorded } = this;
    this.warnIfReplaced();
    if (!recorded) return task.call(locks, source.called, call, work);
    const cron = source.job()?.cronTime;
    const tick = call.tick ?? recorded.watch.firedTick();
    if (tick !== undefined && isCronTime(cron)) return recorded.fire(cron, tick, work);
    const lock = await task.acquire(locks, source.called, call);
    return lock && recorded.runOnce(lock, work);
  }

  /** See LockClient.runTask. */
  async runNow(): Promise<TryRunResult<unknown>> {
    const { locks, task, source, recorded } = this;
    const lock = await orNotObtained(task.lock(locks, undefined));
    if (typeof lock === 'string') return { ran: false, reason: lock };
    const value = await (recorded?.runOnce(lock, source.work) ??
      task.complete(locks, lock, source.called, source.work));
    return { ran: true, value };
  }
}
