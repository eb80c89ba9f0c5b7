import { randomUUID } from 'node:crypto';
import { inspect } from 'node:util';
import type { LockDetails } from '../../client/inspecting/lock-details.js';
import type { LockClient } from '../../client/lock-client.js';
import { runOutsideContext } from '../../shared/async-context.js';
import { stripKeyValues } from '../../shared/key-label.js';
import { clientOf } from '../../store/layout.js';
import type { Frame, LockRow } from '../frames.js';
import { addedUp } from '../reporting/hot-key-log.js';
import type { Reporter } from '../reporting/reporter.js';
import { ActivityView } from './activity-view.js';
import { Gathering } from './gathering.js';
import { rowOf } from './lock-rows.js';
import { LockWatch } from './lock-watch.js';
import { OpenLocks } from './open-locks.js';
import { processesOf } from './process-rows.js';
import { Shown, type State } from './shown.js';
import { tasksOf } from './task-rows.js';
import { TaskWatch } from './task-watch.js';

/** The time between two frames, in ms. */
const FRAME_MS = 500;

/** A page hears something at least this often, in ms, so that it notices when the connection is dead. */
const SILENCE_MS = 5_000;

/** An open page. */
export interface Viewer {
  /** The lock that it has open. */
  readonly key: string | undefined;
  show(frame: string): void;
}

interface Seat {
  /** Whether it has been told about the locks, and so needs only what changes. */
  isUpToDate: boolean;
  heardAt: number;
  /** What it was last told about the lock that it has open. */
  open: string | undefined;
}

/** Finds out what the pages of one server show, as long as anybody looks. All pages share one look at Redis. */
export class Board {
  private readonly viewers = new Map<Viewer, Seat>();
  private readonly gathering: Gathering;
  private readonly watch: LockWatch;
  private readonly tasks: TaskWatch;
  private readonly openLocks: OpenLocks;
  private shown = new Shown();
  private ticking: NodeJS.Timeout | undefined;
  private readonly activity: ActivityView;

  /** @param reporter of this process, if it has one. */
  constructor(
    private readonly client: LockClient,
    reporter?: Reporter,
  ) {
    const rowFor = (lock: LockDetails, before: LockRow | undefined): LockRow => ({
      ...rowOf(lock, { template: stripKeyValues(lock.key), before }),
      ...this.waitingFor(lock),
    });
    this.openLocks = new OpenLocks({
      client,
      rowOf: rowFor,
      eventsOf: (key) => this.gathering.eventsOf(key),
      waitsOf: (key) => this.gathering.waits.get(key),
    });
    this.gathering = new Gathering(
      randomUUID(),
      client.deps.store.peers,
      reporter && ((question) => reporter.report(question)),
      () => this.openLocks.keys,
    );
    this.activity = new ActivityView(this.gathering);
    this.watch = new LockWatch({
      client,
      rowOf: rowFor,
      servers: () => this.gathering.servers,
      urgent: () => this.gathering.waits.keys(),
    });
    this.tasks = new TaskWatch({
      client,
      servers: () => this.gathering.servers,
      reported: () => this.gathering.reports.flatMap(({ tasks }) => tasks.map(({ key }) => key)),
    });
  }

  /** Lets the pages see at once what an action has done to a task. */
  async taskChanged(name: string): Promise<void> {
    await this.tasks.changed(name);
  }

  /** Shows a page everything, then what changes. Returns what to call when the page has gone. */
  add(viewer: Viewer): () => void {
    const { key } = viewer;
    if (this.viewers.size === 0) runOutsideContext(() => this.start());
    const seat: Seat = { isUpToDate: false, heardAt: 0, open: undefined };
    this.viewers.set(viewer, seat);
    if (key !== undefined) {
      this.openLocks.open(key);
      this.gathering.ask();
    }
    this.tell(viewer, seat, {});
    return () => {
      if (!this.viewers.delete(viewer)) return;
      if (key !== undefined) this.openLocks.close(key);
      if (this.viewers.size === 0) void this.stop();
    };
  }

  private start(): void {
    this.shown = new Shown();
    this.gathering.start();
    this.watch.start();
    void this.tasks.refresh();
    this.ticking = setInterval(() => this.tick(), FRAME_MS);
  }

  private async stop(): Promise<void> {
    clearInterval(this.ticking);
    this.watch.stop();
    await this.gathering.stop();
  }

  private tick(): void {
    // If Redis is away, the look at all locks says so.
    this.openLocks.look().catch(() => undefined);
    void this.tasks.refresh();
    try {
      const news = this.shown.news(this.state());
      for (const [viewer, seat] of this.viewers) this.tell(viewer, seat, news);
    } catch (error) {
      // Locks are more important than a page that shows them.
      this.client.warnings.warn('DASHBOARD_FAILED', `The lock dashboard failed to refresh: ${inspect(error)}`, {
        once: 'refresh',
      });
    }
  }

  private tell(viewer: Viewer, seat: Seat, news: Omit<Frame, 'now'>): void {
    const open = viewer.key === undefined ? undefined : this.openLocks.of(viewer.key);
    const text = JSON.stringify(open);
    const frame = {
      ...(seat.isUpToDate ? news : this.shown.everything()),
      ...(text !== seat.open && { open }),
    };
    const now = Date.now();
    if (Object.keys(frame).length === 0 && now - seat.heardAt < SILENCE_MS) return;
    seat.isUpToDate ||= 'locks' in frame;
    seat.open = text;
    seat.heardAt = now;
    viewer.show(JSON.stringify({ now, ...frame } satisfies Frame));
  }

  private state(): State {
    const { watch, tasks, gathering, activity } = this;
    const { reports } = gathering;
    activity.update();
    return {
      rows: watch.hasLooked ? watch.rows : undefined,
      more: watch.more,
      points: activity.points,
      edition: activity.edition,
      summary: { templates: activity.templates, hotKeys: addedUp(reports.flatMap(({ hotKeys }) => hotKeys)) },
      processes: processesOf(watch.rows.values(), reports),
      tasks: tasksOf(tasks.rows, reports),
      areTasksLoading: tasks.isLoading,
      deaf: gathering.isDeaf,
      problems: this.problems(),
    };
  }

  private problems(): string[] {
    const { watch, tasks, client } = this;
    if (watch.error) return [`Could not list the locks in Redis: ${watch.error}`];
    const problems = client.engine.health.problems().map(({ message }) => message);
    return tasks.error ? [...problems, `Could not read the tasks in Redis: ${tasks.error}`] : problems;
  }

  /** How many callers wait. One that waits behind a holder of its own process isn't in Redis, but its process reports it. */
  private waitingFor({ key, waiters, waiting: queued }: LockDetails): Pick<LockRow, 'waiting' | 'waitingSince'> {
    const reported = this.gathering.waits.get(key);
    // Who doesn't listen has died in the queue.
    const others = waiters.filter(({ member, listening }) => listening !== false && !reported?.has(clientOf(member)));
    const counted = [...(reported?.values() ?? [])].filter(({ callers }) => callers > 0);
    const waiting = counted.reduce((sum, { callers }) => sum + callers, others.length + queued - waiters.length);
    const since = Math.min(...counted.map((each) => each.since), ...others.map((each) => each.since));
    return { waiting, ...(waiting > 0 && Number.isFinite(since) && { waitingSince: since }) };
  }
}
