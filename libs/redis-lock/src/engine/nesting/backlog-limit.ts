import { constants, PerformanceObserver, type PerformanceEntry } from 'node:perf_hooks';
import v8 from 'node:v8';
import { runInBackground } from '../../shared/async-context.js';

/** V8's limit includes the young generation, which can't keep a backlog. It takes at most this many bytes. */
const YOUNG_BYTES = 192 * 2 ** 20;

/** How full a backlog may make the old generation. The collection that shows it can come halfway from there to the end. */
const MAX_FILL = 0.6;

/** Fewer waiting calls are no backlog. */
const MIN_BACKLOG = 100;

/**
 * What a backlog gets even if the heap seems full already, since the young generation can be far below its estimate: this
 * part of the limit, for as many calls as would fill that part at their usual size.
 */
const RESERVE = { part: 1 / 8, bytesPerCall: 8_192 };

/**
 * Limits the calls that wait for a failing store by the memory that has been taken since the outage began. It measures
 * after major collections, because at any other time much of the heap is garbage. A `FinalizationRegistry` wouldn't do:
 * minor collections clear it too.
 */
export class BacklogLimit {
  private maxCalls = Infinity;
  /** The least that was in use since the outage began. */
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
    const { heap, buffers, limit } = usage();
    const before = size >= MIN_BACKLOG && this.isFailing() ? this.baseline : { heap, buffers };
    const [heapBefore, buffersBefore] = [Math.min(heap, before.heap), Math.min(buffers, before.buffers)];
    this.baseline = { heap: heapBefore, buffers: buffersBefore, limit };
    const callsWithin = (allowed: number, taken: number): number =>
      taken > allowed ? (size * allowed) / Math.max(taken, 1) : Infinity;
    const room = MAX_FILL * (limit - Math.min(limit / 2, YOUNG_BYTES)) - heapBefore;
    const reserve = RESERVE.part * limit;
    const inReserve = Math.min(reserve / RESERVE.bytesPerCall, callsWithin(reserve, heap - heapBefore));
    const inHeap = Math.max(inReserve, callsWithin(room, heap - heapBefore));
    // Buffers don't count toward V8's limit, but it shows how much memory the process is meant to have.
    this.maxCalls = Math.max(MIN_BACKLOG, Math.min(inHeap, callsWithin(limit, buffers - buffersBefore)));
  }
}

function isMajor(entry: PerformanceEntry): boolean {
  return (entry as { detail?: { kind?: number } }).detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}

/** In bytes. */
function usage(): { readonly heap: number; readonly buffers: number; readonly limit: number } {
  const { used_heap_size: heap, external_memory: buffers, heap_size_limit: limit } = v8.getHeapStatistics();
  return { heap, buffers, limit };
}
