import { Machine } from './machine.ts';

/** The order of simultaneous events, as in Node: due timers, then incoming messages, then immediates. */
export const PHASE = { timer: 0, arrival: 1, immediate: 2 };

/** A callback that runs on a machine at a given time. It also serves as the library's timer handle. */
export class ScheduledEvent {
  isOver = false;
  keepsAlive = true;

  /**
   * @param {Scheduler} scheduler
   * @param {Machine} machine
   * @param {number} phase
   * @param {number} at in ms of true time
   * @param {() => void} callback
   * @param {number} ms the delay, if the event is a timer
   */
  constructor(scheduler, machine, phase, at, callback, ms) {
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
  /** @type {(error: unknown) => void} */
  failed = (error) => {
    throw error;
  };
  /** @type {ScheduledEvent[]} */
  #heap = [];
  /** The time that each event was due when it entered the heap. @type {number[]} */
  #times = [];
  #order = 0;
  #goal = 0;
  /** @type {() => boolean} */
  #isDone = () => false;
  /** @type {() => void} */
  #finish = () => undefined;
  #next = () => process.nextTick(this.#step);

  /** Discards all pending events and resets the time. */
  reset() {
    this.now = this.happened = this.#order = 0;
    this.#heap = [];
    this.#times = [];
  }

  /**
   * @param {Machine} machine
   * @param {number} phase
   * @param {number} at
   * @param {() => void} callback
   * @param {number} [ms]
   */
  schedule(machine, phase, at, callback, ms = 0) {
    const event = new ScheduledEvent(this, machine, phase, at, callback, ms);
    this.add(event);
    return event;
  }

  /**
   * When a machine's timer fires. Node counts whole ms, so a timer can fire up to 1 ms early.
   *
   * @param {Machine} machine
   * @param {number} ms
   */
  dueIn(machine, ms) {
    const length = ms >= 1 && ms <= 2 ** 31 - 1 ? Math.trunc(ms) : 1;
    return Math.max(this.now, machine.timeOf(Math.floor(machine.monotonicAt(this.now)) + length) + machine.lateMs);
  }

  /**
   * Runs events until the time `goal`, or until `isDone` returns true.
   *
   * @param {number} goal
   * @param {() => boolean} [isDone]
   */
  run(goal, isDone = () => false) {
    this.#goal = goal;
    this.#isDone = isDone;
    return /** @type {Promise<void>} */ (
      new Promise((resolve) => {
        this.#finish = resolve;
        this.#next();
      })
    );
  }

  /** The pending events of live machines. */
  get pending() {
    return this.#heap.filter(({ isOver, machine }) => !isOver && machine.isAlive);
  }

  /** Runs code with `machine` as the current machine. @template T @param {Machine} machine @param {() => T} code */
  as(machine, code) {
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

  /** @param {ScheduledEvent} event */
  #happen(event) {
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

  /** @param {ScheduledEvent} event */
  add(event) {
    event.order = ++this.#order;
    const [heap, times] = [this.#heap, this.#times];
    const { at } = event;
    let index = heap.length;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      const above = /** @type {ScheduledEvent} */ (heap[parent]);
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
    const last = /** @type {ScheduledEvent} */ (heap.pop());
    const lastAt = times.pop() ?? 0;
    const size = heap.length;
    if (size === 0) return;
    let index = 0;
    for (let child = 1; child < size; child = 2 * index + 1) {
      const other = child + 1;
      if (
        other < size &&
        isBefore(
          times[other] ?? 0,
          /** @type {ScheduledEvent} */ (heap[other]),
          times[child] ?? 0,
          /** @type {ScheduledEvent} */ (heap[child]),
        )
      )
        child = other;
      const below = /** @type {ScheduledEvent} */ (heap[child]);
      if (!isBefore(times[child] ?? 0, below, lastAt, last)) break;
      heap[index] = below;
      times[index] = times[child] ?? 0;
      index = child;
    }
    heap[index] = last;
    times[index] = lastAt;
  }
}

/** @param {number} at @param {ScheduledEvent} one @param {number} otherAt @param {ScheduledEvent} other */
function isBefore(at, one, otherAt, other) {
  if (at !== otherAt) return at < otherAt;
  return one.phase === other.phase ? one.order < other.order : one.phase < other.phase;
}
