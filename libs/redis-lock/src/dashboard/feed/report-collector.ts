import { isDeepStrictEqual } from 'node:util';
import type { LockPeers, PeerSubscription } from '../../store/lock-store.js';
import type { HotKeyRow, LockEvent } from '../frames.js';
import {
  BROADCAST_CHANNEL,
  KEEP_POINTS_MS,
  LAST_REPORT_CHANNEL,
  MAX_KEYS,
  POINT_MS,
  parseMessage,
  type Point,
  type ReportRequest,
  type Report,
  type Waits,
} from '../reporting/messages.js';
import { TASK_PREFIX } from '../../client/tasks/data/task-keys.js';
import { mergeHotKeys, recentWaits } from '../reporting/hot-key-log.js';
import { sumByTemplate } from './activity-totals.js';
import { toProcessRows } from './process-rows.js';
import { mergeTaskRows } from './task-rows.js';

/** The shortest time between two requests, in ms. */
const MIN_POLL_MS = 1_000;

/** The budget of reports that Redis forwards, whatever the number of processes and pages. */
const REPORTS_PER_SECOND = 5;

/** The shortest time without a report after which a process counts as gone, in ms. */
const MIN_EXPIRY_MS = 3_000;

/** How far before a request the points of its reports may still be incomplete, in ms. A process's clock may be behind. */
const OVERLAP_MS = 3 * POINT_MS;

/** What one process has reported. */
interface ProcessEntry {
  report: Report;
  at: number;
  /** By start time. */
  readonly points: Map<number, Point>;
  /** Its points that began later may be missing or incomplete. */
  readonly completeUntil: number;
}

/** Polls all processes over pub/sub for reports on their locks, and keeps the latest ones. */
export class ReportCollector {
  /** Whether Redis refuses pub/sub, so that other processes can't report. */
  isPubSubRefused = false;
  /** The callers that wait for each key, by process; the keys with the most of them first. */
  waits: ReadonlyMap<string, ReadonlyMap<string, Waits>> = new Map();
  private readonly byProcess = new Map<string, ProcessEntry>();
  /** The collectors of other dashboard servers, with the time of their last request. */
  private readonly otherCollectors = new Map<string, number>();
  /** The locks whose events are requested, with the time when each was last open. */
  private readonly recentKeys = new Map<string, number>();
  private lastRequest = { at: 0, after: 0 };
  private subscription: PeerSubscription | undefined;
  private pollTimer: NodeJS.Timeout | undefined;
  /** The delay of that timer. If processes have closed since it was set, it's longer than {@link pollMs}. */
  private delayMs = 0;

  /**
   * @param channel where the reports are sent.
   * @param reportLocally returns this process's report, so that it's available even without pub/sub.
   * @param openKeys the locks whose details a page shows.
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
    this.subscription ??= this.peers?.listen([this.channel, BROADCAST_CHANNEL, LAST_REPORT_CHANNEL], {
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
    this.recentKeys.clear();
    this.waits = new Map();
    await subscription?.close();
  }

  private schedulePoll(): void {
    this.delayMs = this.pollMs;
    this.pollTimer = setTimeout(() => {
      this.requestReports();
      this.schedulePoll();
    }, this.delayMs);
  }

  /** The time between two requests. */
  private get pollMs(): number {
    const processes = [...this.byProcess.values()].filter(({ report }) => !report.isLast).length;
    return Math.max(MIN_POLL_MS, (1_000 * processes * (1 + this.otherCollectors.size)) / REPORTS_PER_SECOND);
  }

  /** After this long without a message, a process or collector counts as gone. */
  private get expiryMs(): number {
    return MIN_EXPIRY_MS + 2 * Math.max(this.pollMs, this.delayMs);
  }

  /** Up to when the points of all live processes are known. After an outage, that's its beginning. */
  private get completeUntil(): number {
    return Math.min(Date.now() - OVERLAP_MS, ...this.liveEntries.map(({ completeUntil }) => completeUntil));
  }

  private get liveEntries(): ProcessEntry[] {
    const { expiryMs } = this;
    return [...this.byProcess.values()].filter((entry) => isLive(entry, expiryMs));
  }

  /** Requests the events of a lock that has just been opened. A page that only reconnects causes no request. */
  requestEventsOf(key: string): void {
    if (!this.recentKeys.has(key)) this.requestReports();
  }

  /**
   * Requests a report from every process.
   * @param after includes only the points that began later, in ms since the epoch.
   */
  private requestReports(after = this.completeUntil): void {
    const open = this.openKeys();
    for (const key of open) this.recentKeys.set(key, Date.now());
    for (const [key, at] of this.recentKeys) if (Date.now() - at > 2 * this.expiryMs) this.recentKeys.delete(key);
    const keys = [...new Set([...open, ...this.recentKeys.keys()])].slice(0, MAX_KEYS);
    const request: ReportRequest = { ask: this.channel, after, keys };
    this.lastRequest = { at: Date.now(), after };
    if (this.reportLocally) this.addReport(this.reportLocally(request));
    this.peers?.say(BROADCAST_CHANNEL, JSON.stringify(request)).catch(() => undefined);
    for (const [id, { at }] of this.byProcess) if (Date.now() - at > KEEP_POINTS_MS) this.byProcess.delete(id);
    // Reports expire even if no other arrives.
    this.waits = groupWaitsByKey(this.reports);
  }

  /** The latest report of each live process. */
  get reports(): Report[] {
    return this.liveEntries.map(({ report }) => report);
  }

  /** The latest report of a process, if it's live. */
  reportOf(id: string): Report | undefined {
    const entry = this.byProcess.get(id);
    return entry && isLive(entry, this.expiryMs) ? entry.report : undefined;
  }

  /** Every process's point that starts at this time, including processes that are gone. */
  pointsAt(at: number): Point[] {
    return [...this.byProcess.values()].flatMap(({ points }) => points.get(at) ?? []);
  }

  /** The keys that callers have waited for most, including the callers of processes that are gone. */
  get hotKeys(): HotKeyRow[] {
    return mergeHotKeys([...this.byProcess.values()].flatMap(({ report }) => report.hotKeys.flatMap(recentWaits)));
  }

  eventsOf(key: string): LockEvent[] {
    const all = [...this.byProcess.values()].flatMap(({ report }) =>
      Object.hasOwn(report.events, key) ? (report.events[key] ?? []) : [],
    );
    // Every process reports the end of a cooldown.
    const isCopy = (event: LockEvent, index: number): boolean =>
      event.what === 'forced' &&
      event.token === undefined &&
      all.findIndex((other) => isDeepStrictEqual(other, event)) < index;
    return all.filter((event, index) => !isCopy(event, index)).sort((one, other) => one.at - other.at);
  }

  /** How many dashboard servers poll Redis, including this one. They share one load budget. */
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
    // With Redlock, an earlier report can arrive later, through another server.
    if (entry?.report.isLast) return;
    const points = entry?.points ?? new Map<number, Point>();
    for (const point of report.points) points.set(point.at, point);
    for (const at of points.keys()) if (at < Date.now() - KEEP_POINTS_MS) points.delete(at);
    // If this process has missed requests, the last one may not have reached back far enough. The next one will.
    const before = entry?.completeUntil ?? (Number(report.since) || 0) - POINT_MS;
    const completeUntil = this.lastRequest.after <= Math.max(0, before) ? this.lastRequest.at - OVERLAP_MS : before;
    // A last report answers no request, so it has no events.
    const events = report.isLast && entry ? entry.report.events : report.events;
    this.byProcess.set(report.id, { report: { ...report, events }, at: Date.now(), points, completeUntil });
    this.waits = groupWaitsByKey(this.reports);
  }
}

function isLive({ report, at }: ProcessEntry, expiryMs: number): boolean {
  return !report.isLast && Date.now() - at < expiryMs;
}

function groupWaitsByKey(reports: readonly Report[]): Map<string, Map<string, Waits>> {
  const byKey = new Map<string, Map<string, Waits>>();
  const all = reports.flatMap(({ id, waits }) => waits.map((each) => ({ id, each })));
  for (const { id, each } of all.sort((one, other) => other.each.callers - one.each.callers)) {
    byKey.getOrInsertComputed(each.key, () => new Map()).set(id, each);
  }
  return byKey;
}

/**
 * Whether a page can show a report. Any Redis client may publish anything, and one bad report must not break the rest.
 */
function isValidReport(report: Report): boolean {
  try {
    JSON.stringify([
      toProcessRows(new Map(), [report]),
      mergeTaskRows(new Map(), [report]),
      mergeHotKeys(report.hotKeys.flatMap(recentWaits)),
    ]);
    sumByTemplate(report.points);
    if (!report.waits.every(({ shares = [] }) => shares.every(({ since }) => typeof since === 'number'))) return false;
    if (!report.tasks.every(({ key }) => key.startsWith(TASK_PREFIX))) return false;
    return Object.values(report.events).every((events) => events.every(({ at }) => typeof at === 'number'));
  } catch {
    return false;
  }
}
