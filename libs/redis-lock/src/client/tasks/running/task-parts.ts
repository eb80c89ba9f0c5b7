import type { LockRunner } from '../../running/lock-runner.js';
import type { TaskRecorder } from './task-recorder.js';
import type { TaskDefinition, TaskSource } from '../task-definition.js';
import type { TaskLocks } from './task-locks.js';
import type { TaskPolicy } from '../rules/model.js';
import type { TaskReporter } from './task-reporter.js';
import type { JobTracker } from '../cron/job-tracker.js';
import type { ScheduleConflict } from '../cron/schedule-conflict.js';
import type { ScheduleDeclaration } from '../cron/schedule-declaration.js';

/** What the runs and the checks of one task share on one client. */
export interface TaskParts {
  readonly locks: LockRunner;
  readonly task: TaskDefinition;
  readonly source: TaskSource;
  readonly policy: TaskPolicy;
  readonly job: JobTracker;
  readonly declaration: ScheduleDeclaration;
  readonly conflict: ScheduleConflict;
  readonly taskLocks: TaskLocks;
  readonly recorder: TaskRecorder;
  readonly reporter: TaskReporter;
}
