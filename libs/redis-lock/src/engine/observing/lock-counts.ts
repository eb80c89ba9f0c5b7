import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';
import { HotKeys, type HotKey } from './hot-keys.js';
import { time } from '../../shared/time.js';
import { labelOf, type KeyName } from '../model/key-name.js';

/** How many templates are counted separately. */
const MAX_TEMPLATES = 500;

/** The label for all templates beyond that limit. */
const OTHERS = '(others)';

/** How many acquisitions are counted in one batch. */
const BATCH_SIZE = 64;

/** The longest time that the histograms can record, in µs. */
const LONGEST_US = 3_600_000_000;

/** The counters for one template in this process. */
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

/** Counts the lock activity of a client by template, in bounded memory. */
export class LockCounts {
  readonly since = time.wallNow();
  private readonly byTemplate = new Map<string, Counts>();
  private readonly hotKeys = new HotKeys();
  /**
   * Acquisitions that aren't counted yet. Counting a batch costs much less than counting each one between other work.
   */
  private readonly pending: KeyName[] = [];
  private readonly waits = new Float64Array(BATCH_SIZE);

  of(template: string): Counts {
    this.flush();
    return this.find(template);
  }

  recordAcquisition(key: KeyName, waitedMs: number): void {
    this.waits[this.pending.length] = waitedMs;
    if (this.pending.push(key) === BATCH_SIZE) this.flush();
  }

  /** Records a wait for a key that another caller held. */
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
