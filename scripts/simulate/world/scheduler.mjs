import { Machine } from './machine.mjs';

/** What comes first at the same moment, as in Node: due timers, then what has arrived, then immediates. */
export const PHASE = { timer: 0, arrival: 1, immediate: 2 };

/** Something that happens on a machine at a certain time. It is also what the library gets for a timer. */
export class ScheduledEvent {
  isOver = false;
  keepsAlive = true;

  /**
   * @param {Scheduler} scheduler
   * @param {Machine} machine
   * @param {number} phase
   * @param {number} at in ms of the true time
   * @param {() => void} callback
   * @param {number} ms of a timer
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
    // The heap finds it at its old time, and puts it back until the new one.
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

  /** The clock of its machine has stood still since it was scheduled. */
  wakeLater() {
    const { sleptMs } = this.machine;
    if (this.phase === PHASE.timer) this.at += sleptMs - this.sleptMs;
    this.sleptMs = sleptMs;
  }
}

/**
 * Decides what happens next. There is one true time, which only this class knows; each machine has a clock of its own.
 * Everything that a event causes through promises is over before the next one begins.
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
  /** When each of them was put into the heap for. @type {number[]} */
  #times = [];
  #order = 0;
  #goal = 0;
  /** @type {() => boolean} */
  #isDone = () => false;
  /** @type {() => void} */
  #finish = () => undefined;
  #next = () => process.nextTick(this.#step);

  /** Forgets everything that would still happen. */
  reset() {
    this.now = this.happened = this.#order = 0;
    this.#heap = [];
    this.#times = [];
  }

  /** @param {Machine} machine @param {number} phase @param {number} at @param {() => void} callback @param {number} [ms] */
  schedule(machine, phase, at, callback, ms = 0) {
    const event = new ScheduledEvent(this, machine, phase, at, callback, ms);
    this.add(event);
    return event;
  }

  /**
   * When a timer of a machine fires: Node counts whole ms of its clock, so it may be up to one early.
   *
   * @param {Machine} machine
   * @param {number} ms
   */
  dueIn(machine, ms) {
    const length = ms >= 1 && ms <= 2 ** 31 - 1 ? Math.trunc(ms) : 1;
    return Math.max(this.now, machine.timeOf(Math.floor(machine.monotonicAt(this.now)) + length) + machine.lateMs);
  }

  /** Runs what happens until a time, or until it is done. @param {number} goal @param {() => boolean} [isDone] */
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

  /** What would still happen on machines that run. */
  get pending() {
    return this.#heap.filter(({ isOver, machine }) => !isOver && machine.isAlive);
  }

  /** Runs code as if a machine did. @template T @param {Machine} machine @param {() => T} code */
  as(machine, code) {
    const before = this.machine;
    this.machine = machine;
    try {
      return code();
    } finally {
      this.machine = before;
    }
  }

  /** Runs only the next thing that happens, however late. Returns whether there was one. */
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
    // Node runs all microtasks, however many there are, before the next tick that one of them asks for.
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

  /** The next thing that happens, if there is one before the goal. */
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
