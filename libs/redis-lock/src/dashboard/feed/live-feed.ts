import { randomUUID } from 'node:crypto';
import { inspect } from 'node:util';
import { isLocked, type LockDetails } from '../../client/inspecting/lock-details.js';
import type { LockClient } from '../../client/lock-client.js';
import { runInBackground } from '../../shared/async-context.js';
import type { Frame, LockRow, Problem } from '../frames.js';
import type { Reporter } from '../reporting/reporter.js';
import { ActivityTotals } from './activity-totals.js';
import { ReportCollector } from './report-collector.js';
import { toLockRow } from './lock-rows.js';
import { LockPoller } from './lock-poller.js';
import { OpenLocks } from './open-locks.js';
import { toProcessRows } from './process-rows.js';
import { FrameBuilder, type DashboardState } from './frame-builder.js';
import { mergeTaskRows } from './task-rows.js';
import { TaskPoller } from './task-poller.js';
import { coreOf } from '../../client/core-of.js';

/** The time between two frames, in ms. */
const FRAME_MS = 500;

/** A page receives a frame at least this often, in ms, so that it can detect a dead connection. */
const HEARTBEAT_MS = 5_000;

/**
 * How long the feed keeps running after the last page has left, in ms. A page reconnects when it opens a lock, and after
 * it has left its connection to other tabs for some seconds. Neither must restart a long scan.
 */
const LINGER_MS = 10_000;

/** An open page. */
export interface Viewer {
  /** The lock whose details it shows. */
  readonly key: string | undefined;
  send(frame: string): void;
}

interface ViewerState {
  /** Whether it has received the full list of locks, and so needs only changes. */
  isUpToDate: boolean;
  sentAt: number;
  /** The JSON of its open lock, as last sent. */
  open: string | undefined;
}

/**
 * Streams frames to the open pages of one server. They share one set of pollers, which run only while a page is open.
 */
export class LiveFeed {
  private readonly viewers = new Map<Viewer, ViewerState>();
  private readonly collector: ReportCollector;
  private readonly lockPoller: LockPoller;
  private readonly tasks: TaskPoller;
  private readonly openLocks: OpenLocks;
  private frames = new FrameBuilder();
  private timer: NodeJS.Timeout | undefined;
  private lingerTimer: NodeJS.Timeout | undefined;
  private readonly activity: ActivityTotals;

  /** @param reporter this process's own, if it has one. */
  constructor(
    private readonly client: LockClient,
    reporter?: Reporter,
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
      reporter && ((request) => reporter.report(request)),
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

  /** Reloads a task, so that the pages show the effect of an action at once. */
  async taskChanged(name: string): Promise<void> {
    await this.tasks.reload(name);
  }

  /** Reads one lock, whether or not it's listed or a page is open. Returns undefined if it's free. */
  async find(key: string): Promise<LockRow | undefined> {
    const lock = await this.client.inspect(key);
    return isLocked(lock) ? this.rowOf(lock, undefined) : undefined;
  }

  /** Sends a page the full state, then the changes. Returns a function to call when the page closes. */
  add(viewer: Viewer): () => void {
    const { key } = viewer;
    clearTimeout(this.lingerTimer);
    if (!this.timer) runInBackground(() => this.start());
    const viewerState: ViewerState = { isUpToDate: false, sentAt: 0, open: undefined };
    this.viewers.set(viewer, viewerState);
    if (key !== undefined) {
      this.openLocks.open(key);
      this.collector.requestEventsOf(key);
    }
    this.sendFrame(viewer, viewerState, {});
    return () => {
      if (!this.viewers.delete(viewer)) return;
      if (key !== undefined) this.openLocks.close(key);
      if (this.viewers.size === 0) this.lingerTimer = setTimeout(() => this.stop(), LINGER_MS);
    };
  }

  /** Stops at once, and sends no more frames to the pages that are open. */
  stop(): void {
    clearTimeout(this.lingerTimer);
    clearInterval(this.timer);
    this.timer = undefined;
    this.viewers.clear();
    this.lockPoller.stop();
    // A custom store may fail to close the subscription.
    this.collector.stop().catch(() => undefined);
  }

  private start(): void {
    this.frames = new FrameBuilder();
    this.collector.start();
    this.lockPoller.start();
    void this.tasks.refresh();
    this.timer = setInterval(() => this.tick(), FRAME_MS);
  }

  private tick(): void {
    this.openLocks.refreshNext().catch(() => undefined);
    void this.tasks.refresh();
    try {
      const changes = this.frames.update(this.state());
      for (const [viewer, viewerState] of this.viewers) this.sendFrame(viewer, viewerState, changes);
    } catch (error) {
      // A failure of the dashboard must not crash the process that holds the locks.
      coreOf(this.client).warnings.warn('DASHBOARD_FAILED', `The lock dashboard failed to refresh: ${inspect(error)}`, {
        once: 'refresh',
      });
    }
  }

  private sendFrame(viewer: Viewer, viewerState: ViewerState, changes: Omit<Frame, 'now'>): void {
    const open = viewer.key === undefined ? undefined : this.openLocks.get(viewer.key);
    const text = JSON.stringify(open);
    const frame = {
      ...(viewerState.isUpToDate ? changes : this.frames.fullFrame()),
      ...(text !== viewerState.open && { open }),
    };
    const now = Date.now();
    if (Object.keys(frame).length === 0 && now - viewerState.sentAt < HEARTBEAT_MS) return;
    viewerState.isUpToDate ||= 'locks' in frame;
    viewerState.open = text;
    viewerState.sentAt = now;
    viewer.send(JSON.stringify({ now, ...frame } satisfies Frame));
  }

  private rowOf(lock: LockDetails, before: LockRow | undefined): LockRow {
    return toLockRow(lock, {
      templates: this.activity.templates.map(({ template }) => template),
      waits: this.collector.waits.get(lock.key),
      reportOf: (process) => this.collector.reportOf(process),
      before,
    });
  }

  private state(): DashboardState {
    const { lockPoller, tasks, collector, activity } = this;
    const { reports } = collector;
    activity.update();
    return {
      rows: lockPoller.hasScanned ? lockPoller.rows : undefined,
      more: lockPoller.more,
      points: activity.points,
      summary: { templates: activity.templates, hotKeys: collector.hotKeys },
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
