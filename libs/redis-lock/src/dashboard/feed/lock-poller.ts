import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { LockClient } from '../../client/lock-client.js';
import { adminOf } from '../../client/inspecting/admin-of.js';
import { detailsOf, type LockDetails } from '../../client/inspecting/lock-details.js';
import { isTaskBookkeeping } from '../../client/tasks/task-keys.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import type { ListReply } from '../../store/lock-store.js';
import type { LockRow } from '../frames.js';

/** The most locks that a page gets. */
export const MAX_LOCKS = 1_000;

/** How many locks are asked for at once. */
const PAGE_SIZE = 500;

/** How many locks with waiting callers are looked at in between. */
const MAX_URGENT = 3;

/** How many commands a second the look at all locks takes, with any number of pages and servers. */
const COMMANDS_PER_SECOND = 10;

/** The shortest time between two looks, in ms. */
const MIN_SCAN_INTERVAL_MS = 1_000;

export interface LockPollerDeps {
  readonly client: LockClient;
  /** The keys that callers are known to wait for, the most important first. */
  readonly urgent: () => Iterable<string>;
  /** How many servers share the load. */
  readonly servers: () => number;
  readonly rowOf: (lock: LockDetails, before: LockRow | undefined) => LockRow;
}

/** Looks at all locks again and again, no faster than Redis should notice. */
export class LockPoller {
  /** Whoever compares them sees what has changed: a row stays the same until something happens to its lock. */
  readonly rows = new Map<string, LockRow>();
  /** Whether the rows mean anything yet. */
  hasScanned = false;
  /** Whether there are more than {@link MAX_LOCKS}. */
  more = false;
  /** What went wrong the last time. */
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
    this.rows.clear();
  }

  private async poll(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const began = performance.now();
      try {
        await this.scan(signal);
        this.error = undefined;
      } catch (error) {
        this.error = error instanceof LockUnavailableError ? error.what : String(error);
      }
      await sleep(Math.max(MIN_SCAN_INTERVAL_MS - (performance.now() - began), 0), signal);
    }
  }

  private async scan(signal: AbortSignal): Promise<void> {
    const found = new Set<string>();
    let cursor: string | undefined;
    do {
      const page = await this.listPage(cursor);
      if (signal.aborted) return;
      for (const lock of page.locks) {
        if (isTaskBookkeeping(lock.key)) continue;
        if (found.size >= MAX_LOCKS && !this.rows.has(lock.key)) continue;
        found.add(lock.key);
        this.rows.set(lock.key, this.rowOf(detailsOf(lock)));
      }
      ({ cursor } = page);
      this.hasScanned = true;
      const commands = (page.commands ?? 1) + (cursor === undefined ? 0 : await this.inspectUrgent(found));
      await sleep((commands * 1_000 * this.deps.servers()) / COMMANDS_PER_SECOND, signal);
    } while (cursor !== undefined && found.size < MAX_LOCKS && !signal.aborted);
    if (signal.aborted) return;
    this.more = cursor !== undefined;
    for (const key of this.rows.keys()) if (!found.has(key)) this.rows.delete(key);
  }

  /** What people look for must be there, however long it takes to see everything. Returns how many commands it took. */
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
    return client.ask('*', async (store) => adminOf(store, '*').list({ limit: PAGE_SIZE, cursor }), true);
  }

  private rowOf(lock: LockDetails): LockRow {
    const before = this.rows.get(lock.key);
    const row = this.deps.rowOf(lock, before);
    return before && isDeepStrictEqual(row, before) ? before : row;
  }
}

async function sleep(ms: number, signal: AbortSignal): Promise<void> {
  await pause(ms, undefined, { signal, ref: false }).catch(() => undefined);
}
