import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';
import { HotKeys, type HotKey } from './hot-keys.js';
import { time } from '../../shared/time.js';
import { labelOf, type KeyName } from '../model/key-name.js';

/** The most templates that are counted by themselves. */
const MAX_TEMPLATES = 500;

/** Stands for all templates beyond that. */
const OTHERS = '(others)';

/** How many acquisitions are counted together. */
const BATCH_SIZE = 64;

/** The longest time that the histograms tell apart, in µs. */
const LONGEST_US = 3_600_000_000;

/** What the locks of one template have done in this process. */
export class Counts {
  acquisitions = 0;
  contentions = 0;
  handOvers = 0;
  timeouts = 0;
  busy = 0;
  lost = 0;
  /** How long callers waited until they had the lock or gave up, in µs. Each value is up to 10 % too high. */
  readonly waits: RecordableHistogram = createHistogram({ lowest: 1, highest: LONGEST_US, figures: 1 });

  recordWait(ms: number): void {
    this.waits.record(Math.min(LONGEST_US, Math.ceil(ms * 1_000) || 1));
  }
}

/** Counts what the locks of a client do, by their templates. It takes a bounded amount of memory. */
export class LockCounts {
  readonly since = time.wallNow();
  private readonly byTemplate = new Map<string, Counts>();
  private readonly hotKeys = new HotKeys();
  /** The latest acquisitions. To count many at once costs much less than each by itself, in the middle of other work. */
  private readonly pending: KeyName[] = [];
  private readonly waits = new Float64Array(BATCH_SIZE);

  of(template: string): Counts {
    this.flush();
    return this.find(template);
  }

  /** A caller has got a lock. */
  recordAcquisition(key: KeyName, waitedMs: number): void {
    this.waits[this.pending.length] = waitedMs;
    if (this.pending.push(key) === BATCH_SIZE) this.flush();
  }

  /** A caller has waited for a key that others had. */
  recordKeyWait(key: string, ms: number): void {
    this.hotKeys.record(key, ms);
  }

  entries(): Iterable<readonly [template: string, counts: Counts]> {
    this.flush();
    return this.byTemplate.entries();
  }

  hottest(count: number): readonly HotKey[] {
    return this.hotKeys.top(count);
  }

  private flush(): void {
    this.pending.forEach((key, index) => {
      const counts = this.find(labelOf(key));
      counts.acquisitions++;
      counts.recordWait(this.waits[index] ?? 0);
    });
    this.pending.length = 0;
  }

  private find(template: string): Counts {
    return this.byTemplate.get(template) ?? this.create(template);
  }

  private create(template: string): Counts {
    if (this.byTemplate.size >= MAX_TEMPLATES && template !== OTHERS) return this.find(OTHERS);
    const counts = new Counts();
    this.byTemplate.set(template, counts);
    return counts;
  }
}
