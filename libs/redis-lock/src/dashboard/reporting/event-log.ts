import type { LockEvent } from '../frames.js';

/** How many events are kept. */
const CAPACITY = 20_000;

/** The most events that a page gets for one lock. */
const MAX_PER_KEY = 50;

/** An event as it's stored in the ring buffer. */
interface LoggedEvent extends Omit<LockEvent, 'host' | 'pid' | 'times'>, Partial<Pick<LockEvent, 'host' | 'pid'>> {
  readonly key: string;
}

/** Repeats of these events collapse into one entry, since they would push out all others. */
const COLLAPSED: ReadonlySet<LockEvent['what']> = new Set(['renewed', 'renewalFailed', 'timedOut', 'busy']);

/** A ring buffer of this process's recent lock events. Every lock passes through it, so `add` must be fast. */
export class EventLog {
  private readonly events: LoggedEvent[] = [];
  private next = 0;

  constructor(private readonly where: Pick<LockEvent, 'host' | 'pid'>) {}

  add(key: string, what: LockEvent['what'], ms?: number, token?: number, detail?: string): void {
    this.push({ key, what, at: Date.now(), ms, token, detail });
  }

  /** Adds an event that may be another process's. */
  push(event: LoggedEvent): void {
    this.events[this.next] = event;
    this.next = (this.next + 1) % CAPACITY;
  }

  /** The latest events of some locks, the oldest first. */
  forKeys(keys: readonly string[]): Map<string, LockEvent[]> {
    const found = new Map(keys.map((key) => [key, [] as LockEvent[]]));
    if (keys.length === 0) return found;
    const { events, next } = this;
    for (let index = 0; index < events.length; index++) {
      const event = events[(next + index) % events.length];
      const eventsOfKey = event && found.get(event.key);
      if (eventsOfKey) this.addTo(eventsOfKey, event);
    }
    return found;
  }

  private addTo(events: LockEvent[], { key: _, ...event }: LoggedEvent): void {
    const last = events.at(-1);
    const isRepeated = last?.what === event.what && last.detail === event.detail && COLLAPSED.has(event.what);
    if (isRepeated) events.pop();
    events.push({ ...this.where, ...event, times: isRepeated ? last.times + 1 : 1 });
    if (events.length > MAX_PER_KEY) events.shift();
  }
}
