import { isDeepStrictEqual } from 'node:util';
import type { LockClient } from '../../client/lock-client.js';
import { requireAdmin } from '../../client/inspecting/require-admin.js';
import { toLockDetails, type LockDetails } from '../../client/inspecting/lock-details.js';
import { isTaskBookkeeping } from '../../client/tasks/data/task-keys.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import { time } from '../../shared/time.js';
import type { ListReply } from '../../store/lock-store.js';
import type { Listing, LockRow } from '../frames.js';
import { addMembers, type SeenProcesses } from './process-rows.js';
import { coreOf } from '../../client/core-of.js';

/** The most locks that a page gets. Those with the most waiting callers are kept. */
export const MAX_LOCKS = 1_000;

/** How many locks one command lists. */
const PAGE_SIZE = 500;

/** How many locks with waiting callers are inspected between two pages of a scan. */
const MAX_URGENT = 3;

/** The scan's budget of commands, whatever the number of pages and dashboard servers. */
const COMMANDS_PER_SECOND = 10;

/** The shortest time between the starts of two scans, in ms. */
const MIN_SCAN_INTERVAL_MS = 1_000;

export interface LockPollerDeps {
  readonly client: LockClient;
  /** The keys that callers are known to wait for, the most important first. */
  readonly urgent: () => Iterable<string>;
  /** How many dashboard servers share the load. */
  readonly servers: () => number;
  readonly rowOf: (lock: LockDetails, before: LockRow | undefined) => LockRow;
}

/** Scans all locks repeatedly, at a rate that puts no noticeable load on Redis. */
export class LockPoller {
  /** A row keeps its identity until its lock changes, so `===` detects changes. */
  readonly rows = new Map<string, LockRow>();
  /** The holders and waiters of the last complete scan, including those of locks without a row. */
  processes: SeenProcesses = new Map();
  /** Whether the first page has been loaded. */
  hasScanned = false;
  listing: Listing = 'partial';
  /** Whether there are more than {@link MAX_LOCKS}. */
  more = false;
  /** Why the listing has failed. */
  error: string | undefined;
  private stopping: AbortController | undefined;

  constructor(private readonly deps: LockPollerDeps) {}

  start(): void {
    if (this.stopping) return;
    this.stopping = new AbortController();
    void this.poll(this.stopping.signal);
  }

  stop(): void {
    this.stopping?.abort();
    this.stopping = undefined;
    this.hasScanned = false;
    this.forget();
  }

  private forget(): void {
    this.listing = 'partial';
    this.more = false;
    this.rows.clear();
    this.processes = new Map();
  }

  private async poll(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const began = performance.now();
      try {
        await this.scan(signal);
      } catch (error) {
        if (signal.aborted) return;
        this.listing = 'failed';
        this.error = error instanceof LockUnavailableError ? error.what : String(error);
      }
      const restMs = Math.max(MIN_SCAN_INTERVAL_MS - (performance.now() - began), 0);
      await time.pause(restMs, undefined, { signal, ref: false }).catch(() => undefined);
    }
  }

  /** Reads every lock, since any may have waiters. */
  private async scan(signal: AbortSignal): Promise<void> {
    const found = new Set<string>();
    const processes: SeenProcesses = new Map();
    let more = false;
    let cursor: string | undefined;
    do {
      const page = await this.listPage(cursor);
      if (signal.aborted) return;
      if (this.listing === 'failed') this.forget();
      for (const lock of page.locks.filter(({ key }) => !isTaskBookkeeping(key)).map(toLockDetails)) {
        found.add(lock.key);
        this.rows.set(lock.key, this.rowOf(lock));
        addMembers(processes, lock);
      }
      more ||= found.size > MAX_LOCKS;
      this.dropCalmest(found);
      ({ cursor } = page);
      this.hasScanned = true;
      const commands = (page.commands ?? 1) + (cursor === undefined ? 0 : await this.inspectUrgent(found));
      if (signal.aborted) return;
      if (cursor === undefined) this.endScan(found, processes, more);
      const restMs = (commands * 1_000 * this.deps.servers()) / COMMANDS_PER_SECOND;
      await time.pause(restMs, undefined, { signal, ref: false });
    } while (cursor !== undefined && !signal.aborted);
  }

  /** Drops the locks beyond {@link MAX_LOCKS}. Among equals, the first found stay, so each scan keeps the same ones. */
  private dropCalmest(found: Set<string>): void {
    const waiting = (key: string): number => this.rows.get(key)?.waiting ?? 0;
    for (const key of [...found].sort((one, other) => waiting(other) - waiting(one)).slice(MAX_LOCKS)) {
      found.delete(key);
      this.rows.delete(key);
    }
  }

  private endScan(found: ReadonlySet<string>, processes: SeenProcesses, more: boolean): void {
    this.listing = 'complete';
    this.processes = processes;
    this.more = more;
    for (const key of this.rows.keys()) if (!found.has(key)) this.rows.delete(key);
  }

  /** Keeps contended locks up to date, however long a full scan takes. Returns how many commands it used. */
  private async inspectUrgent(found: Set<string>): Promise<number> {
    const urgent = [...this.deps.urgent()].filter((key) => !isTaskBookkeeping(key)).slice(0, MAX_URGENT);
    for (const key of urgent) {
      const row = this.rowOf(await this.deps.client.inspect(key));
      if (row.held === 0 && row.restsUntil === undefined && !row.handedOff) continue;
      this.rows.set(key, row);
      found.add(key);
    }
    return 2 * urgent.length;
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
