import { isDeepStrictEqual } from 'node:util';
import type { LockClient } from '../../client/lock-client.js';
import { requireAdmin } from '../../client/inspecting/require-admin.js';
import { isLocked, toLockDetails, type LockDetails } from '../../client/inspecting/lock-details.js';
import { isTaskBookkeeping } from '../../client/tasks/data/task-keys.js';
import { time } from '../../shared/time.js';
import type { ListReply } from '../../store/lock-store.js';
import type { Listing, LockRow, Problem } from '../frames.js';
import { problemOf } from './problems.js';
import { keepLocks, setMembers, type SeenProcesses } from './process-rows.js';
import { coreOf } from '../../client/core-of.js';

/** The most locks that a page gets. Those with the most waiting callers are kept. */
export const MAX_LOCKS = 1_000;

/** How many locks one command lists. */
const PAGE_SIZE = 500;

/** How many locks with waiting callers are inspected between two pages of a scan. */
const MAX_URGENT = 3;

/** The cost of inspecting one lock. */
const COMMANDS_PER_INSPECTION = 2;

/** After this many failures in a row, the cursor may be another server's and the rows are old, so the scan restarts. */
const MAX_FAILURES = 3;

/** The scan's budget of commands, whatever the number of pages and dashboard servers. */
const COMMANDS_PER_SECOND = 10;

/** The shortest time between the starts of two scans, in ms. */
const MIN_SCAN_INTERVAL_MS = 1_000;

export interface LockPollerDeps {
  readonly client: LockClient;
  /** The keys that processes report waiting for, with the number of their callers. */
  readonly reportedWaits: () => Iterable<readonly [key: string, callers: number]>;
  /** How many dashboard servers share the load. */
  readonly servers: () => number;
  readonly rowOf: (lock: LockDetails, before: LockRow | undefined) => LockRow;
}

/** Scans all locks repeatedly, at a rate that puts no noticeable load on Redis. */
export class LockPoller {
  /** A row keeps its identity until its lock changes, so `===` detects changes. */
  readonly rows = new Map<string, LockRow>();
  /** The holders and waiters of each lock as it was last read, including the locks without a row. */
  readonly processes: SeenProcesses = new Map();
  /** Whether the first page has been loaded. */
  hasScanned = false;
  /** Whether some locks have no row. */
  more = false;
  /** Why the last page has failed, if it has. */
  problem: Problem | undefined;
  private isComplete = false;
  /** How often in a row a page has failed. */
  private failures = 0;
  /** The next page of the current scan. */
  private cursor: string | undefined;
  /** The locks that the current scan has found. */
  private readonly found = new Set<string>();
  /** For each contended lock, its callers times the turns that it has missed. */
  private urgency = new Map<string, number>();
  private readonly stopping = new AbortController();

  constructor(private readonly deps: LockPollerDeps) {}

  get listing(): Listing {
    if (this.failures > 0) return 'failed';
    return this.isComplete ? 'complete' : 'partial';
  }

  start(): void {
    void this.poll(this.stopping.signal);
  }

  stop(): void {
    this.stopping.abort();
  }

  /** Takes a lock that was read apart from the scan. Returns its row, if it has one. */
  update(lock: LockDetails): LockRow | undefined {
    if (!isTaskBookkeeping(lock.key)) this.record([lock]);
    return this.rows.get(lock.key);
  }

  private forget(): void {
    this.isComplete = false;
    this.more = false;
    this.rows.clear();
    this.processes.clear();
  }

  private async poll(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const began = performance.now();
      let restMs = MIN_SCAN_INTERVAL_MS;
      try {
        await this.scan(signal);
        restMs = Math.max(restMs - (performance.now() - began), 0);
      } catch (error) {
        if (signal.aborted) return;
        if (++this.failures >= MAX_FAILURES) this.cursor = undefined;
        this.problem = { ...problemOf(error), unread: 'locks' };
      }
      await time.pause(restMs, undefined, { signal, ref: false }).catch(() => undefined);
    }
  }

  /** Reads every lock, since any may have waiters. After a failure, it goes on with the page that has failed. */
  private async scan(signal: AbortSignal): Promise<void> {
    if (this.cursor === undefined) this.found.clear();
    // The pages get at least half of the budget, however many locks are contended.
    let owedToPages = 0;
    do {
      const page = await this.listPage(this.cursor);
      if (signal.aborted) return;
      if (this.failures >= MAX_FAILURES) this.forget();
      this.failures = 0;
      this.problem = undefined;
      this.cursor = page.cursor;
      this.hasScanned = true;
      this.record(page.locks.filter(({ key }) => !isTaskBookkeeping(key)).map(toLockDetails));
      let commands = page.commands ?? 1;
      owedToPages -= commands;
      if (this.cursor === undefined) this.endScan();
      else if (owedToPages <= 0) {
        const inspected = await this.inspectUrgent();
        commands += inspected * COMMANDS_PER_INSPECTION;
        if (inspected > 0) owedToPages = MAX_URGENT * COMMANDS_PER_INSPECTION;
      }
      const restMs = (commands * 1_000 * this.deps.servers()) / COMMANDS_PER_SECOND;
      await time.pause(restMs, undefined, { signal, ref: false });
    } while (this.cursor !== undefined && !signal.aborted);
  }

  /** Every read goes through here, so that the rows and the processes always agree. */
  private record(locks: readonly LockDetails[]): void {
    for (const lock of locks) {
      setMembers(this.processes, lock);
      if (isLocked(lock)) {
        this.found.add(lock.key);
        this.rows.set(lock.key, this.rowOf(lock));
      } else {
        this.found.delete(lock.key);
        this.rows.delete(lock.key);
      }
    }
    this.more ||= this.found.size > MAX_LOCKS;
    this.dropCalmest();
  }

  /**
   * Drops the rows beyond {@link MAX_LOCKS}. Among equals, those go first that this scan hasn't found, and then the
   * newest, so each scan keeps the same ones.
   */
  private dropCalmest(): void {
    if (this.rows.size <= MAX_LOCKS) return;
    const isFound = ({ key }: LockRow): number => Number(this.found.has(key));
    const rows = [...this.rows.values()].sort((a, b) => b.waiting - a.waiting || isFound(b) - isFound(a));
    for (const { key } of rows.slice(MAX_LOCKS)) this.rows.delete(key);
  }

  private endScan(): void {
    for (const key of this.rows.keys()) if (!this.found.has(key)) this.rows.delete(key);
    keepLocks(this.processes, this.found);
    this.more = this.found.size > this.rows.size;
    this.isComplete = true;
  }

  /**
   * Keeps contended locks up to date, however long a full scan takes. They take turns in proportion to their callers.
   * Returns how many it has inspected.
   */
  private async inspectUrgent(): Promise<number> {
    // A row's waiters may have left, and then no report names its key.
    const listed = [...this.rows.values()].filter(({ waiting }) => waiting > 0);
    const waits = [...listed.map(({ key, waiting }) => [key, waiting] as const), ...this.deps.reportedWaits()];
    this.urgency = new Map(
      waits
        .filter(([key]) => !isTaskBookkeeping(key))
        .map(([key, callers]) => [key, (this.urgency.get(key) ?? 0) + Math.max(1, callers)]),
    );
    const urgent = [...this.urgency].sort(([, one], [, other]) => other - one).slice(0, MAX_URGENT);
    for (const [key] of urgent) this.urgency.delete(key);
    // One unreadable lock must not stop the scan. The next page reveals an outage.
    const locks = await Promise.all(urgent.map(async ([key]) => this.deps.client.inspect(key).catch(() => undefined)));
    this.record(locks.filter((lock) => lock !== undefined));
    return urgent.length;
  }

  private async listPage(cursor: string | undefined): Promise<ListReply> {
    const { client } = this.deps;
    return coreOf(client).callStore('*', async (store) => requireAdmin(store, '*').list({ limit: PAGE_SIZE, cursor }), {
      once: true,
    });
  }

  private rowOf(lock: LockDetails): LockRow {
    const before = this.rows.get(lock.key);
    const row = this.deps.rowOf(lock, before);
    return before && isDeepStrictEqual(row, before) ? before : row;
  }
}
