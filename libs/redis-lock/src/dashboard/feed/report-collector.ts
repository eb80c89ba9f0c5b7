import { isDeepStrictEqual } from 'node:util';
import type { LockPeers, PeerSubscription } from '../../store/lock-store.js';
import type { HotKeyRow, LockEvent } from '../frames.js';
import {
  BROADCAST_CHANNEL,
  KEEP_POINTS_MS,
  LAST_REPORT_CHANNEL,
  MAX_KEYS,
  POINT_MS,
  type Point,
  type ReportRequest,
  type Report,
  type Waits,
} from '../reporting/messages.js';
import { mergeHotKeys, recentWaits } from '../reporting/hot-key-log.js';
import { parseMessage } from '../reporting/parse-message.js';
import { ReportedPoints } from './reported-points.js';

/** The shortest time between two requests, in ms. */
const MIN_POLL_MS = 1_000;

/** The budget of reports that Redis forwards, whatever the number of processes and pages. */
const REPORTS_PER_SECOND = 5;

/** The shortest time without a report after which a process counts as gone, in ms. */
const MIN_EXPIRY_MS = 3_000;

/**
 * How far before a request the points of its reports may still be incomplete, in ms. A process's clock may be behind.
 * If that clock is over 6 s behind, some of the process's activity is missing. Its ages on the page are off by the
 * difference too.
 */
const OVERLAP_MS = 3 * POINT_MS;

/**
 * How many processes are asked for their history at a time. With 20 busy templates, each history has 0.5 MB, and by
 * default Redis disconnects a subscriber that is 32 MB behind.
 */
const MAX_HISTORIES = 10;

/** Processes of 5.1 can only be asked all at once. More than this many aren't asked. */
const MAX_HISTORIES_AT_ONCE = 50;

/** What one process has reported. */
interface ProcessEntry {
  report: Report;
  at: number;
  readonly points: ReportedPoints;
  /** When it was last asked for its history. */
  askedAt: number;
}

/**
 * Polls all processes over pub/sub for reports on their locks, and keeps the latest ones.
 *
 * While a page is open, the process that serves it needs about 1 MB for each process with 10 busy key templates, or
 * 2 MB with 20. The memory is freed 10 s after the last page has closed. These figures were measured on 2 cores, with
 * simulated processes that each used every key template 10 times in 3 s.
 */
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
  /** The last request to all processes. */
  private lastRequest = { after: 0, until: 0, keys: [] as readonly string[] };
  /** When the subscription last opened. A process that exited before then may have taken its history with it. */
  private openedAt: number | undefined;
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
    private readonly reportLocally: ((after: number, keys: readonly string[]) => Report) | undefined,
    private readonly openKeys: () => readonly string[],
  ) {}

  start(): void {
    this.lastRequest.until = Date.now() - OVERLAP_MS;
    this.requestReports();
    this.subscription = this.peers?.listen([this.channel, BROADCAST_CHANNEL, LAST_REPORT_CHANNEL], {
      heard: (message) => this.onMessage(message),
      opened: () => {
        this.openedAt = Date.now();
        this.requestReports();
      },
      refused: () => (this.isPubSubRefused = true),
    });
    this.schedulePoll();
  }

  async stop(): Promise<void> {
    clearTimeout(this.pollTimer);
    await this.subscription?.close();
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

  /** Since when no process is known to be missing from the activity; undefined if others haven't been able to report. */
  get completeSince(): number | undefined {
    const { openedAt, expiryMs } = this;
    if (openedAt === undefined) return undefined;
    return this.byProcess.values().reduce((since, entry) => {
      // A process that has fallen silent has crashed by the time it expires, or can't reach Redis. One that crashed
      // before its first report is unknown, so the figures still count as complete.
      const isSilent = !entry.report.isLast && !isLive(entry, expiryMs);
      return Math.max(since, isSilent ? entry.at + expiryMs : (entry.points.missingUntil ?? 0));
    }, openedAt);
  }

  private get liveEntries(): ProcessEntry[] {
    const { expiryMs } = this;
    return [...this.byProcess.values()].filter((entry) => isLive(entry, expiryMs));
  }

  /** Requests the events of a lock that has just been opened. A page that only reconnects causes no request. */
  requestEventsOf(key: string): void {
    if (!this.recentKeys.has(key)) this.requestReports();
  }

  /** Asks the next few processes whose earlier points are missing for all of their points. Call it regularly. */
  requestHistories(): void {
    const live = this.liveEntries;
    const canAsk = live.filter(isOfRelease51).length <= MAX_HISTORIES_AT_ONCE;
    const lacking = live.filter((entry) => entry.points.missingUntil && (canAsk || !isOfRelease51(entry)));
    const due = lacking.filter(({ askedAt }) => Date.now() - askedAt > MIN_EXPIRY_MS);
    const room = Math.max(0, MAX_HISTORIES - (lacking.length - due.length));
    const next = due.sort((one, other) => one.askedAt - other.askedAt).slice(0, room);
    if (next.length === 0) return;
    const includesOld = next.some(isOfRelease51);
    for (const entry of [...next, ...(includesOld ? due.filter(isOfRelease51) : [])]) entry.askedAt = Date.now();
    const historyOf = next.map(({ report }) => report.id);
    this.send({ ...this.lastRequest, historyOf, after: includesOld ? 0 : undefined });
  }

  /** Requests a report from every process, with the points that are new since the last request. */
  private requestReports(): void {
    const open = this.openKeys();
    for (const key of open) this.recentKeys.set(key, Date.now());
    for (const [key, at] of this.recentKeys) if (Date.now() - at > 2 * this.expiryMs) this.recentKeys.delete(key);
    const keys = [...new Set([...open, ...this.recentKeys.keys()])].slice(0, MAX_KEYS);
    const after = this.lastRequest.until;
    this.lastRequest = { after, until: Date.now() - OVERLAP_MS, keys };
    // This process can't be asked for its history without pub/sub, so its first report has all of it.
    if (this.reportLocally) this.addReport(this.reportLocally(this.byProcess.size === 0 ? 0 : after, keys));
    this.send(this.lastRequest);
    const keepMs = KEEP_POINTS_MS + this.expiryMs;
    for (const [id, { at }] of this.byProcess) if (Date.now() - at > keepMs) this.byProcess.delete(id);
    // Reports expire even if no other arrives.
    this.waits = groupWaitsByKey(this.reports);
  }

  private send(request: Omit<ReportRequest, 'ask'>): void {
    this.peers?.say(BROADCAST_CHANNEL, JSON.stringify({ ask: this.channel, ...request })).catch(() => undefined);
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
    return [...this.byProcess.values()].flatMap(({ points }) => points.at(at) ?? []);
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
    const { request, report } = parseMessage(message);
    if (request && request.ask !== this.channel) this.otherCollectors.set(request.ask, Date.now());
    if (report) this.addReport(report);
  }

  private addReport(report: Report): void {
    const entry = this.byProcess.get(report.id);
    // With Redlock, an earlier report can arrive later, through another server.
    if (entry?.report.isLast) return;
    const { points = new ReportedPoints(report.since), askedAt = 0, at = Date.now() } = entry ?? {};
    // A report of 5.1 doesn't say which request it answers.
    const { after = report.isLast || askedAt >= at ? 0 : this.lastRequest.after } = report;
    points.add(report.points, after, report.until ?? this.lastRequest.until);
    // A last report answers no request, so it has no events.
    const events = report.isLast && entry ? entry.report.events : report.events;
    this.byProcess.set(report.id, { report: { ...report, events }, at: Date.now(), points, askedAt });
    this.waits = groupWaitsByKey(this.reports);
  }
}

function isLive({ report, at }: ProcessEntry, expiryMs: number): boolean {
  return !report.isLast && Date.now() - at < expiryMs;
}

function isOfRelease51({ report }: ProcessEntry): boolean {
  return report.after === undefined;
}

function groupWaitsByKey(reports: readonly Report[]): Map<string, Map<string, Waits>> {
  const byKey = new Map<string, Map<string, Waits>>();
  const all = reports.flatMap(({ id, waits }) => waits.map((each) => ({ id, each })));
  for (const { id, each } of all.sort((one, other) => other.each.callers - one.each.callers)) {
    byKey.getOrInsertComputed(each.key, () => new Map()).set(id, each);
  }
  return byKey;
}
