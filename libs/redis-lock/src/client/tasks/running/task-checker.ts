import { isRetryable } from '../../../engine/commands/retries.js';
import { time } from '../../../shared/time.js';
import { tickOfSlowCall } from '../rules/catch-up.js';
import { decideCheck, decideInspection } from '../rules/decide.js';
import type { CheckDecision, CheckFacts, ScheduleView } from '../rules/model.js';
import {
  checkDelayAfter,
  decideWake,
  isCheckDue,
  isCheckImminent,
  repeatsFailedCheck,
  mustStayAlive,
  AT_NEXT_WAKE,
  settledUntil,
  type TaskEvent,
  type WakeFacts,
} from '../rules/next-check.js';
import { updateRecord } from './start-run.js';
import type { DueRun } from './task-locks.js';
import type { TaskParts } from './task-parts.js';
import { readinessOf } from './task-readiness.js';
import { isReasonToSkip } from './task-reporter.js';
import { WakeTimer } from './wake-timer.js';

/** What a checker needs from its task's runner. */
export interface CheckerOwner {
  /** Whether a call of the task's function is trying to start its run. */
  hasStartingCall(): boolean;
  /** The start time of the run in progress on this node. */
  ownRunAt(): number | undefined;
  isReplaced(): boolean;
  wasStopped(): boolean;
  /** Starts a catch-up or a retry. Resolves once it has started or was skipped, and rejects if the lock is busy. */
  startWithoutCall(due: DueRun, view: ScheduleView | undefined): Promise<void>;
}

/** Checks a task between its runs. It gathers the facts and acts; `rules/` decides what to do, and when. */
export class TaskChecker {
  private readonly timer = new WakeTimer(() => void this.wake());
  /** Undefined if the job was missing or stopped at the last wake. */
  private view: ScheduleView | undefined;
  private checkAt = AT_NEXT_WAKE;
  private wokeAt = time.wallNow();
  private backoffStep = 0;
  private watchUntil: number | undefined;

  constructor(
    private readonly parts: TaskParts,
    private readonly owner: CheckerOwner,
  ) {
    this.notify({ kind: 'changed' });
  }

  notify(event: TaskEvent): void {
    const delayMs = checkDelayAfter(event, this.parts.policy, this.parts.declaration.otherDueAt());
    if (delayMs === undefined) return;
    const isSoon = this.timer.isSet && isCheckImminent(this.wakeFacts());
    [this.checkAt, this.backoffStep] = [AT_NEXT_WAKE, 0];
    if (!isSoon) this.timer.sleepUntil(time.wallNow() + delayMs, mustStayAlive(this.wakeFacts()));
  }

  private async wake(): Promise<void> {
    const { locks, reporter } = this.parts;
    await locks.tasks.startThrottle.wait();
    if (locks.engine.isShuttingDown) return;
    if (!locks.tasks.isStarting) await this.checkIfDue().catch((error: unknown) => reporter.reportFailure(error));
    // An event may have set the timer in the meantime.
    if (this.timer.isSet) return;
    const facts = this.wakeFacts();
    const { wakeAt, backoffStep } = decideWake(facts, time.wallNow(), time.random);
    this.backoffStep = backoffStep;
    this.timer.sleepUntil(wakeAt, mustStayAlive(facts));
  }

  private wakeFacts(): WakeFacts {
    const { policy, job, declaration } = this.parts;
    return {
      policy,
      job: this.view ? 'active' : job.hasBeenActive ? 'stopped' : 'none',
      nextTick: job.view?.next ?? Infinity,
      otherDueAt: this.owner.isReplaced() ? Infinity : declaration.otherDueAt(),
      checkAt: this.checkAt,
      wokeAt: this.wokeAt,
      backoffStep: this.backoffStep,
    };
  }

  /** @throws if the job can't be read. */
  private async checkIfDue(): Promise<void> {
    const { job, source, policy, reporter } = this.parts;
    const { view: lastView, wokeAt } = this;
    this.wokeAt = time.wallNow();
    this.view = job.observeActive(source.job());
    const facts = { ...this.wakeFacts(), wokeAt };
    if (!isCheckDue(facts, this.view !== lastView, this.wokeAt)) return;
    // Set `checkAt` first, so that an event during this check can schedule another check.
    this.checkAt = settledUntil(facts);
    const wasStopped = !this.view && this.owner.wasStopped();
    try {
      if (!(await this.check(this.view, wasStopped))) this.checkAt = AT_NEXT_WAKE;
    } catch (error) {
      if (policy.needsRecord && !isReasonToSkip(error)) reporter.reportFailure(error);
      if (repeatsFailedCheck(policy, isRetryable(error))) this.checkAt = AT_NEXT_WAKE;
    }
  }

  /** Returns whether the task is settled. */
  private async check(view: ScheduleView | undefined, wasStopped: boolean): Promise<boolean> {
    const { policy, job, recorder } = this.parts;
    const readAt = time.wallNow();
    const state = await recorder.read();
    const isDueAgain = tickOfSlowCall({ ...state, policy, view, now: time.wallNow() }) !== undefined;
    if (view && !isDueAgain) job.noteRecorded(view, state.record.tick);
    const local = { view, wasStopped, ownRunAt: this.owner.ownRunAt(), watchUntil: this.watchUntil };
    const decision = decideCheck(await this.inspect({ ...state, ...local, policy, readAt, now: time.wallNow() }));
    this.watchUntil = decision.watchUntil ?? this.watchUntil;
    if (decision.action === 'lock') await this.lock(decision, view);
    if (decision.action !== 'settle') return false;
    await recorder.declare(state, readAt, decision.mustDeclare, wasStopped ? job.view?.stoppedAt : undefined);
    return true;
  }

  /** Adds the facts that require inspecting the locks. */
  private async inspect(facts: CheckFacts): Promise<CheckFacts> {
    const { job, taskLocks } = this.parts;
    const { taskLock, tick } = decideInspection(facts);
    const lock = taskLock ? await taskLocks.inspectTask() : undefined;
    if (facts.view && tick !== undefined && (await taskLocks.isTickInCooldown(tick))) job.noteStarted(facts.view, tick);
    return { ...facts, ...readinessOf(this.parts), lock, now: time.wallNow() };
  }

  private async lock(
    { run, ifFreeFor }: CheckDecision & { action: 'lock' },
    view: ScheduleView | undefined,
  ): Promise<void> {
    const { parts, owner } = this;
    if (ifFreeFor) {
      // Requesting a busy lock every few seconds would count as contention. Also, the scheduler's call has priority,
      // because it has the arguments and awaits the result or the error.
      const isFree = await parts.taskLocks.isFreeFor(ifFreeFor);
      if (!isFree || owner.hasStartingCall() || parts.locks.engine.isShuttingDown) return;
    }
    if (run) return owner.startWithoutCall({ ...run, wait: 0 }, view);
    parts.taskLocks.recordUpdates++;
    await updateRecord(parts, view).finally(() => parts.taskLocks.recordUpdates--);
  }
}
