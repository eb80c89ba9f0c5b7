// Acquires a task's locks, calls `decide`, and applies the decision.
import type { ScopeHandle } from '../../../engine/holding/scope-handle.js';
import { elapsedSince } from '../../../shared/clock.js';
import { LockBusyError, LockShutdownError } from '../../../shared/lock.errors.js';
import { time } from '../../../shared/time.js';
import { throwAsUncertain } from '../../../shared/uncertain.js';
import { BRIEF_LOCK } from '../storage/brief-lock.js';
import { withStart } from '../data/recorded-runs.js';
import { isSameRecord, type TaskRecord } from '../data/task-record.js';
import { latestDeclared } from '../data/task-state.js';
import { decide } from '../rules/decide.js';
import { START_AT_SHUTDOWN_MS } from '../data/durations.js';
import type { ScheduleView, Skipped } from '../rules/model.js';
import { isScheduled, needsTickLock, type DueRun } from './task-locks.js';
import type { TaskParts } from './task-parts.js';
import { readinessOf } from './task-readiness.js';

/** A run that this node has started: the task's lock, and the record that includes the start. */
export interface Started {
  readonly lock: ScopeHandle;
  readonly record: TaskRecord;
}

/** @throws what `acquire` throws, and LockLostError. */
export async function startRun(parts: TaskParts, due: DueRun, view?: ScheduleView): Promise<Started | Skipped> {
  const { locks, task, taskLocks } = parts;
  if (isScheduled(due) && locks.engine.isShuttingDown)
    return locks.engine.pacer.reject(new LockShutdownError(task.key.text));
  let tickLock: ScopeHandle | undefined;
  let lock: ScopeHandle | undefined;
  let started: Started | undefined;
  try {
    if (needsTickLock(due)) tickLock = await taskLocks.acquireTick(due.tick, due);
    lock = await taskLocks.acquireTask(due);
    const outcome = await decideAndRecord(parts, { lock, tickLock }, view, due);
    if ('lock' in outcome) started = outcome;
    return outcome;
  } catch (error) {
    if (error instanceof LockBusyError && error.key !== task.key.text) return { takenTick: due.tick };
    throw error;
  } finally {
    if (!started) await lock?.releaseUnused();
    if (tickLock) await taskLocks.releaseTick(tickLock, started?.record.runs[0]?.tick === due.tick);
  }
}

/** Reports the record's problems and writes the record, without a run. Does nothing if the task's lock is busy. */
export async function updateRecord(parts: TaskParts, view: ScheduleView | undefined): Promise<void> {
  const { key, inherited } = parts.task;
  const lock = await parts.locks.acquireInternal(key, { ...BRIEF_LOCK, ...inherited }).catch((error: unknown) => {
    if (!(error instanceof LockBusyError)) throw error;
  });
  try {
    if (lock) await decideAndRecord(parts, { lock }, view);
  } finally {
    await lock?.release();
  }
}

async function decideAndRecord(
  parts: TaskParts,
  { lock, tickLock }: { readonly lock: ScopeHandle; readonly tickLock?: ScopeHandle | undefined },
  view: ScheduleView | undefined,
  due?: DueRun,
): Promise<Started | Skipped> {
  const { task, policy, job, recorder, reporter } = parts;
  const state = await recorder.readForRun(due);
  // A call has asked `when` before it took its locks, and brings its own tick.
  const readiness = due && !due.by && due.attempt === undefined ? {} : readinessOf(parts);
  // A run by hand has no view. If it declared the schedule without following it, the record would look like that of a
  // plain task, whose ticks aren't caught up.
  if (policy.recovery && !latestDeclared(state) && parts.declaration.active()) view ??= job.view;
  const {
    record: reported,
    problems,
    run,
  } = decide({ ...state, ...readiness, policy, view, now: time.wallNow() }, due);
  const starts = 'attempt' in run && !leavesToOthers(parts, due);
  const record = starts ? withStart(reported, run, policy.recovery?.attempts, time.wallNow()) : reported;
  lock.assertHeld();
  tickLock?.assertHeld();
  // Report before writing, so that a crash in between repeats a report instead of losing it.
  reporter.reportProblems(problems, reported);
  let written = record;
  try {
    if (!isSameRecord(record, state.record)) written = await recorder.write(lock, record);
  } catch (error) {
    // An earlier attempt may have recorded the start, and another node may then retry the run as abandoned.
    if (due?.by) throwAsUncertain(error);
    throw error;
  }
  lock.assertHeld();
  if (leavesToOthers(parts, due)) {
    // The shutdown may have begun while an outage delayed the write, so undo the recorded start.
    if (starts) await recorder.write(lock, reported);
    throw new LockShutdownError(task.key.text);
  }
  if ('takenTick' in run && policy.recovery) reporter.warnIfAhead(record);
  if (!('attempt' in run)) return run;
  // A task that needs no record starts even if the write failed, so this node must remember the tick itself.
  if (view && !policy.needsRecord) job.noteStarted(view, run.tick ?? 0);
  return { lock, record: written };
}

/**
 * Whether a node that is shutting down leaves a run to other nodes. The node still runs a tick that it has claimed,
 * because the others have skipped that tick, unless starting has taken longer than `START_AT_SHUTDOWN_MS`.
 */
function leavesToOthers({ locks }: TaskParts, due: DueRun | undefined): boolean {
  if (!due || !isScheduled(due) || !locks.engine.isShuttingDown) return false;
  return !due.claimedAt || elapsedSince(due.claimedAt) > START_AT_SHUTDOWN_MS;
}
