import type { TaskRecord } from '../../../libs/redis-lock/src/client/tasks/data/task-record.js';
import type { TaskSettings } from '../../../libs/redis-lock/src/client/tasks/data/task-settings.js';
import { Violation } from '../ledger.ts';
import type { ReportRerun } from '../recovery-rules.ts';
import type { TaskPlan } from './plan.ts';

/** What became of a tick. */
interface Fate {
  /** The highest attempt that began with a valid lease. */
  attempt: number;
  /** The attempts whose work returned. */
  returned: Set<number>;
  /** The scheduled attempts whose work returned, and the latest run by hand if its work did. */
  finished: Map<number | 'hand', ReportRerun>;
  /** How many runs the operator has asked for that have neither begun nor been refused. */
  requests: number;
  /** The run that Redis has recorded as successful. */
  completed?: string;
  reported?: 'missed' | 'exhausted' | 'abandoned' | 'failed' | 'paused';
  /** Why the tick didn't run, according to the record. */
  explained?: 'overlapped' | 'switched off';
  /** Whether Redis recorded the tick's start. With the default options, a tick runs even if that write fails. */
  isRecorded?: boolean;
  /** Whether a fault may have made that write fail. */
  mayBeUnrecorded?: boolean;
  /** Whether a node skipped the tick because another node had claimed it, with no run blocking it. */
  wasLeft?: boolean;
}

/** How far apart the clocks of two new nodes are at most, in ms. */
export const SKEW_MS = 10_000;

/** Checks the outcome of each tick, using the runs, the events, and every record that Redis stores. */
export class TickLedger {
  /** The first tick after the task's record was created. A new task doesn't catch up on earlier ticks. */
  first = Infinity;
  record: TaskRecord | undefined;
  pauses: TaskSettings['pauses'] = [];
  /** When a node last saw that its job was stopped, by its clock. */
  seenOffAt = 0;
  isDisturbed: (tick: number) => boolean;
  task: TaskPlan;
  found: (violation: Violation) => void;
  /** The latest stop that Redis has stored. */
  #stoppedAt = 0;
  #fates = new Map<number, Fate>();

  /** @param isDisturbed whether a fault other than a clean shutdown has followed a tick */
  constructor(task: TaskPlan, found: (violation: Violation) => void, isDisturbed: (tick: number) => boolean) {
    this.isDisturbed = isDisturbed;
    this.task = task;
    this.found = found;
  }

  of(tick: number) {
    let fate = this.#fates.get(tick);
    if (!fate) this.#fates.set(tick, (fate = { attempt: 0, returned: new Set(), finished: new Map(), requests: 0 }));
    return fate;
  }

  /** Whether the task has the default options. */
  get isPlain() {
    return this.task.options.attempts === undefined;
  }

  /** Called when Redis stores the settings. */
  configured({ pauses, declared, stoppedAt = 0 }: TaskSettings) {
    this.pauses = pauses;
    if (!this.isPlain) return;
    // Nodes that start together each declare a new task by their own clock. No tick is due until a job has started.
    const { period } = this.task;
    if (declared?.nextTick && this.first === Infinity)
      this.first = Math.ceil((declared.at + SKEW_MS) / period) * period;
    this.#stoppedAt = Math.min(stoppedAt, this.seenOffAt);
    this.switchedOff(this.#stoppedAt);
    for (let tick = this.first; tick < (declared?.nextTick ?? 0); tick += period) {
      if (this.isPaused(tick)) this.of(tick).reported ??= 'paused';
    }
    // Nodes see the lock of an unfinished run, and can't tell whether its holder is alive.
    const running = this.record?.runs.find(({ ms, abandoned }) => ms === undefined && !abandoned);
    if (running) this.#explain(running.at, (declared?.nextTick ?? 0) - 1, 'overlapped');
  }

  /** Called when a node finds its job stopped. The node doesn't know when the job stopped. */
  switchedOff(at: number) {
    this.#explain(0, at, 'switched off');
  }

  /**
   * Called when a live node reads that its job is stopped. If no tick has run since a stop was stored, the job counts as
   * stopped in between, also across a restart or an outage.
   */
  foundOff(at: number) {
    if (this.#stoppedAt > (this.record?.tick ?? 0)) this.switchedOff(at);
  }

  #explain(from: number, to: number, why: NonNullable<Fate['explained']>) {
    const { period } = this.task;
    for (let tick = Math.max(this.first, Math.ceil(from / period) * period); tick <= to; tick += period) {
      this.of(tick).explained ??= why;
    }
  }

  /** Whether a pause covers a time. An open-ended pause also covers Infinity. */
  isPaused(at: number) {
    return this.pauses.some(({ since, until }) => since <= at && (until === undefined || at < until));
  }

  /** Called when a run begins with a valid lease. */
  began(tick: number, attempt: number) {
    const fate = this.of(tick);
    if (tick % this.task.period !== 0) this.broken('invented', tick, 'is not in the schedule');
    // With the default options, a late call runs even if its tick has been reported as missed.
    if (!this.isPlain && this.record?.missed?.tick === tick)
      this.broken('false report', tick, 'runs after it was recorded as missed');
    if (fate.completed) this.broken('twice', tick, 'runs again after it was recorded as completed');
    if (attempt <= fate.attempt || attempt > (this.task.options.attempts ?? 1)) {
      this.broken('attempts', tick, `has attempt ${attempt} after attempt ${fate.attempt}`);
    }
    fate.finished.get(fate.attempt)?.('the tick runs again');
    fate.attempt = attempt;
    fate.mayBeUnrecorded = this.isPlain && this.isDisturbed(tick);
  }

  /** Called when a run by hand begins, which may repeat a tick or ignore a pause. */
  beganByHand(tick: number) {
    if (this.of(tick).requests-- <= 0)
      this.broken('invented', tick, 'runs by hand, although nobody has asked for that');
  }

  /** Called when a node reports a run as abandoned. */
  abandoned(tick: number, run: number | 'hand') {
    const fate = this.of(tick);
    if (this.isPlain) fate.reported ??= 'abandoned';
    fate.finished.get(run)?.('it is reported as abandoned');
  }

  /** Called when Redis stores a record. */
  stored(record: TaskRecord) {
    const { period } = this.task;
    if (record.since && !this.record?.since) this.first = (Math.floor(record.since / period) + 1) * period;
    // Mark paused ticks as the record passes them: a resume from a node whose clock is behind can shorten the pause
    // afterwards.
    for (let tick = record.tick; tick > (this.record?.tick ?? 0) && tick >= this.first; tick -= period) {
      if (this.isPaused(tick)) this.of(tick).reported ??= 'paused';
    }
    this.record = record;
    for (const { tick, attempt = 0, at, ms, failed, by } of record.runs) {
      if (tick !== undefined) this.of(tick).isRecorded = true;
      if (tick !== undefined && by && ms === undefined && !failed) this.of(tick).finished.delete('hand');
      if (this.isPlain && ms !== undefined) this.#explain(at, at + ms, 'overlapped');
      if (this.isPlain && tick !== undefined && ms !== undefined && failed) this.of(tick).reported ??= 'failed';
      if (tick === undefined || ms === undefined || failed) continue;
      const fate = this.of(tick);
      const run = by ? 'hand' : `attempt ${attempt} at ${at}`;
      fate.completed ??= run;
      // An operator may rerun a tick.
      if (!by && fate.completed !== run) this.broken('twice', tick, `was completed by ${fate.completed} and by ${run}`);
      if (!fate.returned.has(attempt)) this.broken('unfinished', tick, `is recorded, but ${run} never returned`);
    }
  }

  /**
   * Called when a node reports ticks as missed.
   *
   * @param now by the node's clock
   * @param knowsPauses false if the pauses have changed so recently that the node may have read the old ones
   */
  missed(first: number, last: number, now: number, knowsPauses: boolean) {
    const { period, options } = this.task;
    if (now - last < Math.min(period, options.catchUp ?? 0)) {
      this.broken('catch-up', last, `is reported as missed after ${now - last} ms, when it could still run`);
    }
    for (let tick = first; tick <= last; tick += period) {
      if (this.of(tick).attempt > 0 && !this.#ranUnrecorded(tick))
        this.broken('false report', tick, 'is reported as missed after it ran');
      if (knowsPauses && this.isPaused(tick))
        this.broken('false report', tick, 'is reported as missed, although it was paused');
      const { reported, wasLeft, explained } = this.isDisturbed(tick) ? {} : this.of(tick);
      if (reported === 'missed') this.broken('false report', tick, 'is reported as missed again');
      if (explained === 'overlapped') this.broken('false report', tick, 'is reported as missed during a run');
      if (wasLeft && this.isPlain) this.broken('dropped', tick, 'was left to a node that never ran it');
      this.of(tick).reported = 'missed';
    }
  }

  /** Called when a node gives up on a tick. */
  exhausted(tick: number, attempt: number) {
    if (attempt < (this.task.options.attempts ?? 1))
      this.broken('attempts', tick, `is given up after attempt ${attempt}`);
    this.of(tick).reported = 'exhausted';
  }

  /** The ticks up to a time, each with its result. */
  results(last: number) {
    const results = [];
    for (let tick = this.first; tick <= last; tick += this.task.period) {
      const {
        completed,
        attempt,
        explained = 'silent',
        reported = this.isPaused(tick) ? 'paused' : explained,
      } = this.of(tick);
      const success = completed === 'hand' ? 'completed by hand' : attempt > 1 ? 'completed by a retry' : 'completed';
      results.push({
        tick,
        result: completed ? success : this.#ranUnrecorded(tick) ? 'run without a record' : reported,
      });
    }
    return results;
  }

  #ranUnrecorded(tick: number) {
    const { mayBeUnrecorded, isRecorded } = this.of(tick);
    return mayBeUnrecorded && !isRecorded;
  }

  broken(kind: string, tick: number, what: string) {
    this.found(new Violation(kind, `tick ${tick} ${what}`));
  }
}
