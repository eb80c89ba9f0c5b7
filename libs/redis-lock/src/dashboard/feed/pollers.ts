import { randomUUID } from 'node:crypto';
import { coreOf } from '../../client/core-of.js';
import type { LockDetails } from '../../client/inspecting/lock-details.js';
import type { LockClient } from '../../client/lock-client.js';
import type { LockRow, Problem } from '../frames.js';
import type { Reporter } from '../reporting/reporter.js';
import { ActivityTotals } from './activity-totals.js';
import type { DashboardState } from './frame-builder.js';
import { LockPoller } from './lock-poller.js';
import { toLockRow } from './lock-rows.js';
import { OpenLocks } from './open-locks.js';
import { toProcessRows } from './process-rows.js';
import { ReportCollector } from './report-collector.js';
import { TaskPoller } from './task-poller.js';
import { mergeTaskRows } from './task-rows.js';

/** Gathers what the pages show, from the store and from the processes. It can't be started a second time. */
export class Pollers {
  readonly collector: ReportCollector;
  readonly tasks: TaskPoller;
  readonly openLocks: OpenLocks;
  private readonly lockPoller: LockPoller;
  private readonly activity: ActivityTotals;

  /** @param reporter this process's own, if it has one. */
  constructor(
    private readonly client: LockClient,
    reporter: Reporter | undefined,
  ) {
    const rowFor = (lock: LockDetails, before: LockRow | undefined): LockRow => this.rowOf(lock, before);
    this.openLocks = new OpenLocks({
      client,
      rowOf: rowFor,
      eventsOf: (key) => this.collector.eventsOf(key),
      waitsOf: (key) => this.collector.waits.get(key),
      reportOf: (process) => this.collector.reportOf(process),
      updateList: (lock) => this.lockPoller.update(lock),
    });
    this.collector = new ReportCollector(
      randomUUID(),
      coreOf(client).deps.store.peers,
      reporter && ((after, keys) => reporter.report(after, keys)),
      () => this.openLocks.keys,
    );
    this.activity = new ActivityTotals(this.collector);
    this.lockPoller = new LockPoller({
      client,
      rowOf: rowFor,
      servers: () => this.collector.servers,
      reportedWaits: () =>
        [...this.collector.waits].map(([key, waits]) => [
          key,
          [...waits.values()].reduce((sum, { callers }) => sum + callers, 0),
        ]),
    });
    this.tasks = new TaskPoller({
      control: coreOf(client).taskControl,
      servers: () => this.collector.servers,
      reported: () => this.collector.reports.flatMap(({ tasks }) => tasks.map(({ key }) => key)),
    });
  }

  start(): void {
    this.collector.start();
    this.lockPoller.start();
    void this.tasks.refresh();
  }

  /** Reads what is due. Call it before each frame. */
  refresh(): void {
    this.openLocks.refreshNext().catch(() => undefined);
    void this.tasks.refresh();
    this.collector.requestHistories();
  }

  stop(): void {
    this.lockPoller.stop();
    // A custom store may fail to close the subscription.
    this.collector.stop().catch(() => undefined);
  }

  rowOf(lock: LockDetails, before: LockRow | undefined): LockRow {
    return toLockRow(lock, {
      templates: this.activity.templates.map(({ template }) => template),
      waits: this.collector.waits.get(lock.key),
      reportOf: (process) => this.collector.reportOf(process),
      before,
    });
  }

  state(): DashboardState {
    const { lockPoller, tasks, collector, activity } = this;
    const { reports } = collector;
    activity.update();
    return {
      rows: lockPoller.hasScanned ? lockPoller.rows : undefined,
      more: lockPoller.more,
      points: activity.points,
      summary: { templates: activity.templates, hotKeys: collector.hotKeys, completeSince: collector.completeSince },
      processes: toProcessRows(lockPoller.processes, reports),
      tasks: mergeTaskRows(tasks.rows, reports, (key) => tasks.isMissing(key)),
      areTasksLoading: tasks.isLoading,
      status: { listing: lockPoller.listing, deaf: collector.isPubSubRefused, problems: this.problems() },
    };
  }

  private problems(): readonly Problem[] {
    const { lockPoller, tasks, client } = this;
    // An outage is reported once. But a custom store may be unable to list locks, and still have tasks.
    if (lockPoller.problem?.reason) return [lockPoller.problem];
    const others = lockPoller.problem ? [lockPoller.problem] : coreOf(client).engine.health.problems();
    return [...others, ...(tasks.problem ? [tasks.problem] : [])];
  }
}
