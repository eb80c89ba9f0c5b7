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
export const MOST_LOCKS = 1_000;

/** How many locks are asked for at once. */
const TOGETHER = 500;

/** How many locks with waiting callers are looked at in between. */
const MOST_URGENT = 3;

/** How many commands a second the look at all locks takes, with any number of pages and servers. */
const COMMANDS_A_SECOND = 10;

/** The shortest time between two looks, in ms. */
const REST_MS = 1_000;

export interface LockWatchDeps {
  readonly client: LockClient;
  /** The keys that callers are known to wait for, the most important first. */
  readonly urgent: () => Iterable<string>;
  /** How many servers share the load. */
  readonly servers: () => number;
  readonly rowOf: (lock: LockDetails, before: LockRow | undefined) => LockRow;
}

/** Looks at all locks again and again, no faster than Redis should notice. */
export class LockWatch {
  /** Whoever compares them sees what has changed: a row stays the same until something happens to its lock. */
  readonly rows = new Map<string, LockRow>();
  /** Whether the rows mean anything yet. */
  hasLooked = false;
  /** Whether there are more than {@link MOST_LOCKS}. */
  more = false;
  /** What went wrong the last time. */
  error: string | undefined;
  private stopping: AbortController | undefined;

  constructor(private readonly deps: LockWatchDeps) {}

  start(): void {
    if (this.stopping) return;
    this.stopping = new AbortController();
    void this.watch(this.stopping.signal);
  }

  stop(): void {
    this.stopping?.abort();
    this.stopping = undefined;
    this.hasLooked = false;
    this.rows.clear();
  }

  private async watch(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const began = performance.now();
      try {
        await this.look(signal);
        this.error = undefined;
      } catch (error) {
        this.error = error instanceof LockUnavailableError ? error.what : String(error);
      }
      await rest(Math.max(REST_MS - (performance.now() - began), 0), signal);
    }
  }

  private async look(signal: AbortSignal): Promise<void> {
    const seen = new Set<string>();
    let cursor: string | undefined;
    do {
      const page = await this.ask(cursor);
      if (signal.aborted) return;
      for (const lock of page.locks) {
        if (isTaskBookkeeping(lock.key)) continue;
        if (seen.size >= MOST_LOCKS && !this.rows.has(lock.key)) continue;
        seen.add(lock.key);
        this.rows.set(lock.key, this.rowOf(detailsOf(lock)));
      }
      ({ cursor } = page);
      this.hasLooked = true;
      const commands = (page.commands ?? 1) + (cursor === undefined ? 0 : await this.lookAtUrgent(seen));
      await rest((commands * 1_000 * this.deps.servers()) / COMMANDS_A_SECOND, signal);
    } while (cursor !== undefined && seen.size < MOST_LOCKS && !signal.aborted);
    if (signal.aborted) return;
    this.more = cursor !== undefined;
    for (const key of this.rows.keys()) if (!seen.has(key)) this.rows.delete(key);
  }

  /** What people look for must be there, however long it takes to see everything. Returns how many commands it took. */
  private async lookAtUrgent(seen: Set<string>): Promise<number> {
    const urgent = [...this.deps.urgent()].filter((key) => !isTaskBookkeeping(key)).slice(0, MOST_URGENT);
    for (const key of urgent) {
      const row = this.rowOf(await this.deps.client.inspect(key));
      if (row.held === 0 && row.restsUntil === undefined && !row.handedOff) continue;
      this.rows.set(key, row);
      seen.add(key);
    }
    return 2 * urgent.length;
  }

  private async ask(cursor: string | undefined): Promise<ListReply> {
    const { client } = this.deps;
    return client.ask('*', async (store) => adminOf(store, '*').list({ limit: TOGETHER, cursor }), true);
  }

  private rowOf(lock: LockDetails): LockRow {
    const before = this.rows.get(lock.key);
    const row = this.deps.rowOf(lock, before);
    return before && isDeepStrictEqual(row, before) ? before : row;
  }
}

async function rest(ms: number, signal: AbortSignal): Promise<void> {
  await pause(ms, undefined, { signal, ref: false }).catch(() => undefined);
}
