import { Machine } from './machine.ts';

/** The order of simultaneous events, as in Node: due timers, then incoming messages, then immediates. */
export const PHASE = { timer: 0, arrival: 1, immediate: 2 };

/** A callback that runs on a machine at a given time. It also serves as the library's timer handle. */
export class ScheduledEvent {
  isOver = false;
  keepsAlive = true;
  scheduler: Scheduler;
  machine: Machine;
  phase: number;
  at: number;
  order;
  callback: () => void;
  ms: number;
  sleptMs;

  /**
   * @param at in ms of true time
   * @param ms the delay, if the event is a timer
   */
  constructor(scheduler: Scheduler, machine: Machine, phase: number, at: number, callback: () => void, ms: number) {
    this.scheduler = scheduler;
    this.machine = machine;
    this.phase = phase;
    this.at = at;
    this.order = 0;
    this.callback = callback;
    this.ms = ms;
    this.sleptMs = machine.sleptMs;
  }

  ref() {
    this.keepsAlive = true;
    return this;
  }

  unref() {
    this.keepsAlive = false;
    return this;
  }

  hasRef() {
    return this.keepsAlive;
  }

  refresh() {
    // The event stays in the heap at its old time. The scheduler then reinserts it at the new time.
    this.at = this.scheduler.dueIn(this.machine, this.ms);
    this.sleptMs = this.machine.sleptMs;
    if (this.isOver) {
      this.isOver = false;
      this.scheduler.add(this);
    }
    return this;
  }

  close() {
    this.isOver = true;
    return this;
  }

  /** Postpones a timer by the time that its machine has been suspended since the timer was set. */
  wakeLater() {
    const { sleptMs } = this.machine;
    if (this.phase === PHASE.timer) this.at += sleptMs - this.sleptMs;
    this.sleptMs = sleptMs;
  }
}

/**
 * Runs events in order. Only this class knows the true time; each machine has its own clock. All promise callbacks that
 * an event triggers run before the next event.
 */
export class Scheduler {
  /** The true time in ms. */
  now = 0;
  /** The machine on which code is running. */
  machine = new Machine('nobody');
  happened = 0;
  failed: (error: unknown) => void = (error) => {
    throw error;
  };
  #heap: ScheduledEvent[] = [];
  /** The time that each event was due when it entered the heap. */
  #times: number[] = [];
  #order = 0;
  #goal = 0;
  #isDone: () => boolean = () => false;
  #finish: () => void = () => undefined;
  #next = () => process.nextTick(this.#step);

  /** Discards all pending events and resets the time. */
  reset() {
    this.now = this.happened = this.#order = 0;
    this.#heap = [];
    this.#times = [];
  }

  schedule(machine: Machine, phase: number, at: number, callback: () => void, ms = 0) {
    const event = new ScheduledEvent(this, machine, phase, at, callback, ms);
    this.add(event);
    return event;
  }

  /** When a machine's timer fires. Node counts whole ms, so a timer can fire up to 1 ms early. */
  dueIn(machine: Machine, ms: number) {
    const length = ms >= 1 && ms <= 2 ** 31 - 1 ? Math.trunc(ms) : 1;
    return Math.max(this.now, machine.timeOf(Math.floor(machine.monotonicAt(this.now)) + length) + machine.lateMs);
  }

  /** Runs events until the time `goal`, or until `isDone` returns true. */
  run(goal: number, isDone: () => boolean = () => false) {
    this.#goal = goal;
    this.#isDone = isDone;
    return new Promise((resolve) => {
      this.#finish = resolve;
      this.#next();
    }) as Promise<void>;
  }

  /** The pending events of live machines. */
  get pending() {
    return this.#heap.filter(({ isOver, machine }) => !isOver && machine.isAlive);
  }

  /** Runs code with `machine` as the current machine. */
  as<T>(machine: Machine, code: () => T) {
    const before = this.machine;
    this.machine = machine;
    try {
      return code();
    } finally {
      this.machine = before;
    }
  }

  /** Runs only the next event, however far off it is. Returns whether there was one. */
  runNext() {
    this.#goal = Infinity;
    const event = this.#take();
    if (event) this.#happen(event);
    return event !== undefined;
  }

  #step = () => {
    const event = this.#isDone() ? undefined : this.#take();
    if (!event) return this.#finish();
    this.#happen(event);
    // Node drains all microtasks before it runs a `nextTick` callback that one of them has queued.
    queueMicrotask(this.#next);
  };

  #happen(event: ScheduledEvent) {
    this.happened++;
    this.machine = event.machine;
    try {
      event.callback();
    } catch (error) {
      this.failed(error);
    }
  }

  /** Removes and returns the next event, if one is due by the goal time. */
  #take() {
    for (;;) {
      const [first] = this.#heap;
      const at = this.#times[0] ?? Infinity;
      if (!first || at > this.#goal) {
        if (this.#goal < Infinity) this.now = this.#goal;
        return undefined;
      }
      this.#removeFirst();
      const { machine } = first;
      if (first.isOver || !machine.isAlive) continue;
      if (first.sleptMs !== machine.sleptMs) first.wakeLater();
      const later = Math.max(first.at, machine.stoppedUntil);
      if (later > at) {
        first.at = later;
        this.add(first);
        continue;
      }
      if (at > this.now) this.now = at;
      first.isOver = true;
      return first;
    }
  }

  add(event: ScheduledEvent) {
    event.order = ++this.#order;
    const [heap, times] = [this.#heap, this.#times];
    const { at } = event;
    let index = heap.length;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      const above = heap[parent] as ScheduledEvent;
      if (!isBefore(at, event, times[parent] ?? 0, above)) break;
      heap[index] = above;
      times[index] = times[parent] ?? 0;
      index = parent;
    }
    heap[index] = event;
    times[index] = at;
  }

  #removeFirst() {
    const [heap, times] = [this.#heap, this.#times];
    const last = heap.pop() as ScheduledEvent;
    const lastAt = times.pop() ?? 0;
    const size = heap.length;
    if (size === 0) return;
    let index = 0;
    for (let child = 1; child < size; child = 2 * index + 1) {
      const other = child + 1;
      if (
        other < size &&
        isBefore(times[other] ?? 0, heap[other] as ScheduledEvent, times[child] ?? 0, heap[child] as ScheduledEvent)
      )
        child = other;
      const below = heap[child] as ScheduledEvent;
      if (!isBefore(times[child] ?? 0, below, lastAt, last)) break;
      heap[index] = below;
      times[index] = times[child] ?? 0;
      index = child;
    }
    heap[index] = last;
    times[index] = lastAt;
  }
}

function isBefore(at: number, one: ScheduledEvent, otherAt: number, other: ScheduledEvent) {
  if (at !== otherAt) return at < otherAt;
  return one.phase === other.phase ? one.order < other.order : one.phase < other.phase;
}
