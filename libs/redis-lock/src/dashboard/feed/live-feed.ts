import { inspect } from 'node:util';
import { isLocked } from '../../client/inspecting/lock-details.js';
import type { LockClient } from '../../client/lock-client.js';
import { runInBackground } from '../../shared/async-context.js';
import type { Frame, LockRow } from '../frames.js';
import type { Reporter } from '../reporting/reporter.js';
import { FrameBuilder } from './frame-builder.js';
import { Pollers } from './pollers.js';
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
  private pollers: Pollers;
  private frames = new FrameBuilder();
  private timer: NodeJS.Timeout | undefined;
  private lingerTimer: NodeJS.Timeout | undefined;

  /** @param reporter this process's own, if it has one. */
  constructor(
    private readonly client: LockClient,
    private readonly reporter?: Reporter,
  ) {
    this.pollers = new Pollers(client, reporter);
  }

  /** Reloads a task, so that the pages show the effect of an action at once. */
  async taskChanged(name: string): Promise<void> {
    if (this.timer) await this.pollers.tasks.reload(name);
  }

  /** Reads one lock, whether or not it's listed or a page is open. Returns undefined if it's free. */
  async find(key: string): Promise<LockRow | undefined> {
    const lock = await this.client.inspect(key);
    return isLocked(lock) ? this.pollers.rowOf(lock, undefined) : undefined;
  }

  /** Sends a page the full state, then the changes. Returns a function to call when the page closes. */
  add(viewer: Viewer): () => void {
    const { key } = viewer;
    clearTimeout(this.lingerTimer);
    if (!this.timer) runInBackground(() => this.start());
    const viewerState: ViewerState = { isUpToDate: false, sentAt: 0, open: undefined };
    this.viewers.set(viewer, viewerState);
    if (key !== undefined) {
      this.pollers.openLocks.open(key);
      this.pollers.collector.requestEventsOf(key);
    }
    this.sendFrame(viewer, viewerState, {});
    return () => {
      if (!this.viewers.delete(viewer)) return;
      if (key !== undefined) this.pollers.openLocks.close(key);
      if (this.viewers.size === 0) this.lingerTimer = setTimeout(() => this.stop(), LINGER_MS);
    };
  }

  /** Stops at once, sends no more frames to the pages that are open, and frees all that it has gathered. */
  stop(): void {
    clearTimeout(this.lingerTimer);
    clearInterval(this.timer);
    this.timer = undefined;
    this.viewers.clear();
    this.pollers.stop();
    this.pollers = new Pollers(this.client, this.reporter);
    this.frames = new FrameBuilder();
  }

  private start(): void {
    this.pollers.start();
    this.timer = setInterval(() => this.tick(), FRAME_MS);
  }

  private tick(): void {
    try {
      this.pollers.refresh();
      const changes = this.frames.update(this.pollers.state());
      for (const [viewer, viewerState] of this.viewers) this.sendFrame(viewer, viewerState, changes);
    } catch (error) {
      // A failure of the dashboard must not crash the process that holds the locks.
      coreOf(this.client).warnings.warn('DASHBOARD_FAILED', `The lock dashboard failed to refresh: ${inspect(error)}`, {
        once: 'refresh',
      });
    }
  }

  private sendFrame(viewer: Viewer, viewerState: ViewerState, changes: Omit<Frame, 'now'>): void {
    const open = viewer.key === undefined ? undefined : this.pollers.openLocks.get(viewer.key);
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
}
