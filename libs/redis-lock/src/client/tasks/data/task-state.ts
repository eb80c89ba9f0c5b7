import { NO_RECORD, type Declared, type TaskRecord } from './task-record.js';
import { NO_SETTINGS, type TaskSettings } from './task-settings.js';

/** Everything that is stored about a task. */
export interface TaskState {
  readonly record: TaskRecord;
  readonly settings: TaskSettings;
}

export const NO_STATE: TaskState = { record: NO_RECORD, settings: NO_SETTINGS };

/** Returns the newest schedule that any node has declared. A record of the first format has only `schedule`. */
export function latestDeclared({ record, settings }: TaskState): Declared | undefined {
  const [one, other] = [record.declared, settings.declared];
  const latest = (one?.at ?? 0) >= (other?.at ?? 0) ? one : other;
  const isOutdated = record.schedule && record.schedule !== latest?.schedule && record.since > (latest?.at ?? 0);
  return isOutdated ? { at: record.since, schedule: record.schedule } : latest;
}
