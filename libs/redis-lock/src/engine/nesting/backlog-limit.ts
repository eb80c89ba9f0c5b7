import { constants, PerformanceObserver, type PerformanceEntry } from 'node:perf_hooks';
import v8 from 'node:v8';
import { runInBackground } from '../../shared/async-context.js';

/** V8's limit includes the young generation, which can't keep a backlog. It takes at most this many bytes. */
const YOUNG_BYTES = 192 * 2 ** 20;

/** Fewer waiting calls are no backlog. */
const MIN_BACKLOG = 100;

/** The part of the heap's limit that a backlog may always take. The young generation can be far below its estimate. */
const MIN_SHARE = 1 / 8;

/**
 * Lets the calls that wait for a failing store take half of the heap that was free before the outage. It measures after
 * major collections, because at any other time much of the heap is garbage. A `FinalizationRegistry` wouldn't do: minor
 * collections clear it too.
 */
export class BacklogLimit {
  private maxCalls = Infinity;
  private baseline = usage();
  private readonly observer = new PerformanceObserver((list) => list.getEntries().some(isMajor) && this.measure());

  constructor(
    private readonly calls: { readonly size: number },
    private readonly isFailing: () => boolean,
  ) {
    runInBackground(() => this.observer.observe({ type: 'gc' }));
  }

  get isReached(): boolean {
    const { size } = this.calls;
    // The calls of the next backlog may be much smaller.
    if (size < MIN_BACKLOG) this.maxCalls = Infinity;
    return size >= this.maxCalls && this.isFailing();
  }

  close(): void {
    this.observer.disconnect();
  }

  private measure(): void {
    const { size } = this.calls;
    const current = usage();
    const { limit, total } = current;
    if (size < MIN_BACKLOG || total < this.baseline.total || !this.isFailing()) this.baseline = current;
    const free = limit - Math.min(limit / 2, YOUNG_BYTES) - this.baseline.heap;
    const allowed = Math.max(free / 2, limit * MIN_SHARE);
    const taken = total - this.baseline.total;
    this.maxCalls = taken > allowed ? Math.max(MIN_BACKLOG, (size * allowed) / taken) : Infinity;
  }
}

function isMajor(entry: PerformanceEntry): boolean {
  return (entry as { detail?: { kind?: number } }).detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}

/** In bytes. Buffers can be part of a backlog, but don't count toward V8's limit. */
function usage(): { readonly heap: number; readonly total: number; readonly limit: number } {
  const { used_heap_size: heap, external_memory: buffers, heap_size_limit: limit } = v8.getHeapStatistics();
  return { heap, total: heap + buffers, limit };
}
