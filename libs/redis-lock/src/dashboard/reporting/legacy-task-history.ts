import { hostname } from 'node:os';
import { historyKey, TASK_PREFIX } from '../../client/tasks/data/task-keys.js';
import { KEPT_MS } from '../../client/tasks/data/task-record.js';
import type { TaskHistory } from '../../shared/telemetry.js';
import { time } from '../../shared/time.js';
import type { LockStore } from '../../store/lock-store.js';

/** A record is also reported each time it's read, so only a run that ended within this many ms counts as new. */
const JUST_ENDED_MS = 10_000;

/** Copies a task's runs to where the dashboard of an earlier release reads them, after each run of this process. */
export class LegacyTaskHistory {
  private readonly host = hostname();

  constructor(private readonly store: LockStore) {}

  onRecorded({ template, runs }: TaskHistory): void {
    const [run] = runs;
    // A store without records keeps the runs under that key anyway.
    if (!this.store.answers || run?.ms === undefined || run.host !== this.host || run.pid !== process.pid) return;
    if (time.wallNow() - run.at - run.ms > JUST_ENDED_MS) return;
    const key = historyKey(template.slice(TASK_PREFIX.length));
    this.store.keepTrace?.({ key, text: JSON.stringify(runs), keepMs: KEPT_MS }).catch(() => undefined);
  }
}
