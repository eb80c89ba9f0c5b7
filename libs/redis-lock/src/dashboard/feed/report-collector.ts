import type { LockPeers, PeerSubscription } from '../../store/lock-store.js';
import type { LockEvent } from '../frames.js';
import {
  BROADCAST_CHANNEL,
  MAX_KEYS,
  POINT_MS,
  POINTS,
  parseMessage,
  type Point,
  type ReportRequest,
  type Report,
  type Waits,
} from '../reporting/messages.js';
import { isValidReport } from './validate-report.js';

/** The shortest time between two questions, in ms. */
const MIN_POLL_MS = 1_000;

/** How many answers a second Redis passes on, with any number of processes and pages. */
const REPORTS_PER_SECOND = 5;

/** How long a process may be silent at least before it counts as gone, in ms. */
const MIN_EXPIRY_MS = 3_000;

/** How many points each question asks for again, in case an answer was lost. */
const OVERLAP_POINTS = 2;

/** What one process has said. */
interface ProcessEntry {
  report: Report;
  at: number;
  /** By when they began. */
  readonly points: Map<number, Point>;
}

/** Asks all processes again and again what their locks do, and remembers the answers. */
export class ReportCollector {
  /** Grows when a process is heard for the first time, with all that it remembers. */
  processesSeen = 0;
  /** Whether other processes can't be heard, because Redis refuses pub/sub. */
  isPubSubRefused = false;
  /** The callers that wait for each key, by process; the keys with the most of them first. */
  waits: ReadonlyMap<string, ReadonlyMap<string, Waits>> = new Map();
  private readonly byProcess = new Map<string, ProcessEntry>();
  /** Other pages' servers that ask too, and when they last did. */
  private readonly otherCollectors = new Map<string, number>();
  private subscription: PeerSubscription | undefined;
  private pollTimer: NodeJS.Timeout | undefined;

  /**
   * @param channel the channel for the answers.
   * @param reportLocally reports for this process, so that it's there even without pub/sub.
   * @param openKeys which locks somebody is looking at.
   */
  constructor(
    private readonly channel: string,
    private readonly peers: LockPeers | undefined,
    private readonly reportLocally: ((request: ReportRequest) => Report) | undefined,
    private readonly openKeys: () => readonly string[],
  ) {}

  start(): void {
    this.requestReports(0);
    this.isPubSubRefused = false;
    this.subscription ??= this.peers?.listen([this.channel, BROADCAST_CHANNEL], {
      heard: (message) => this.onMessage(message),
      opened: () => this.requestReports(0),
      refused: () => (this.isPubSubRefused = true),
    });
    this.schedulePoll();
  }

  async stop(): Promise<void> {
    clearTimeout(this.pollTimer);
    const { subscription } = this;
    [this.pollTimer, this.subscription] = [undefined, undefined];
    this.byProcess.clear();
    this.waits = new Map();
    await subscription?.close();
  }

  private schedulePoll(): void {
    this.pollTimer = setTimeout(() => {
      this.requestReports();
      this.schedulePoll();
    }, this.pollMs);
  }

  /** The time between two questions. */
  private get pollMs(): number {
    return Math.max(MIN_POLL_MS, (1_000 * this.byProcess.size * (1 + this.otherCollectors.size)) / REPORTS_PER_SECOND);
  }

  /** After this long without a word, somebody counts as gone. */
  private get expiryMs(): number {
    return MIN_EXPIRY_MS + 2 * this.pollMs;
  }

  /**
   * Asks all processes.
   * @param after only for points that began later, in ms since the epoch.
   */
  requestReports(after = Date.now() - this.pollMs - (OVERLAP_POINTS + 1) * POINT_MS): void {
    const request: ReportRequest = { ask: this.channel, after, keys: this.openKeys().slice(0, MAX_KEYS) };
    if (this.reportLocally) this.addReport(this.reportLocally(request));
    this.peers?.say(BROADCAST_CHANNEL, JSON.stringify(request)).catch(() => undefined);
    for (const [id, { at }] of this.byProcess) if (Date.now() - at > POINT_MS * POINTS) this.byProcess.delete(id);
  }

  /** The processes that have answered lately. */
  get reports(): Report[] {
    const all = [...this.byProcess.values()].filter(({ at }) => Date.now() - at < this.expiryMs);
    return all.map(({ report }) => report);
  }

  /** What has happened in one stretch of time. Processes that are gone count too. */
  pointsAt(at: number): Point[] {
    return [...this.byProcess.values()].flatMap(({ points }) => points.get(at) ?? []);
  }

  eventsOf(key: string): LockEvent[] {
    const all = [...this.byProcess.values()].flatMap(({ report }) =>
      Object.hasOwn(report.events, key) ? (report.events[key] ?? []) : [],
    );
    return all.sort((one, other) => one.at - other.at);
  }

  /** How many servers ask Redis for their pages, this one included. They share the load that one may cause. */
  get servers(): number {
    for (const [channel, at] of this.otherCollectors)
      if (Date.now() - at > this.expiryMs) this.otherCollectors.delete(channel);
    return 1 + this.otherCollectors.size;
  }

  private onMessage(message: string): void {
    const parsed = parseMessage(message);
    if (!parsed) return;
    if ('ask' in parsed) {
      if (parsed.ask !== this.channel) this.otherCollectors.set(parsed.ask, Date.now());
    } else if (isValidReport(parsed)) this.addReport(parsed);
  }

  private addReport(report: Report): void {
    const entry = this.byProcess.get(report.id);
    if (!entry) this.processesSeen++;
    const points = entry?.points ?? new Map<number, Point>();
    for (const point of report.points) points.set(point.at, point);
    for (const at of points.keys()) if (at < Date.now() - POINT_MS * POINTS) points.delete(at);
    this.byProcess.set(report.id, { report, at: Date.now(), points });
    this.waits = groupWaitsByKey(this.reports);
  }
}

function groupWaitsByKey(reports: readonly Report[]): Map<string, Map<string, Waits>> {
  const byKey = new Map<string, Map<string, Waits>>();
  const all = reports.flatMap(({ id, waits }) => waits.map((each) => ({ id, each })));
  for (const { id, each } of all.sort((one, other) => other.each.callers - one.each.callers)) {
    byKey.set(each.key, (byKey.get(each.key) ?? new Map<string, Waits>()).set(id, each));
  }
  return byKey;
}
