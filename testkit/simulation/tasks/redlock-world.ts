import { ALONE, Violation } from '../ledger.ts';
import { EPOCH_MS, World, type Node } from '../world/world.ts';
import { cronTimeOf, type RedlockTaskPlan } from './plan.ts';

const NAME = 'export';

/** How long a run can hold the lock before or after its work, in ms: the default `nodeTimeout`. */
const SLACK_MS = 50;

/** How long nodes retry after a split vote, in ms: about 2 s, and the round trips. */
const RETRY_MS = 2_500;

/** Long enough for the last tick to be retried and finish its run, in ms. */
const SETTLE_MS = 30_000;

/** A world whose nodes fire one task simultaneously. Redlock keeps no task record, so only the runs are checked. */
export class RedlockTaskWorld extends World {
  #task = this.plan.redlockTask as RedlockTaskPlan;
  #cooldownMs = this.#task.kind === 'interval' ? 0.9 * this.#task.period : 0;

  /** Tick times, like run times, are in ms since the simulation began. */
  #ticks = Array.from({ length: this.plan.ms / this.#task.period }, (_, index) => (index + 1) * this.#task.period);

  #runs: { tick: number; start: number; end: number }[] = [];

  override begin(node: Node) {
    const delays = new Map(this.servers.map((server) => [server, this.random() * this.#task.delayMs]));
    this.network.delays.set(node.machine, delays);
    void this.#schedule(node);
  }

  /** Returns the result of each tick. */
  async settle() {
    await this.scheduler.run(this.plan.ms + SETTLE_MS, () => this.violations.length > 0);
    if (this.violations.length > 0) return [];
    return this.#ticks.map((tick) => {
      const last = this.#runs.findLast((run) => run.tick <= tick);
      if (last?.tick === tick) return `completed, ${this.#task.kind}`;
      if (last && tick < last.end + SLACK_MS) return 'overlapped';
      if (last && tick < last.start + this.#cooldownMs + SLACK_MS) return 'in the cooldown of a late run';
      this.violated(new Violation('dropped', `no node ran the ${this.#task.kind} tick at ${tick} ms`));
      return 'dropped';
    });
  }

  /** Nodes that start together fire an interval together too. */
  async #schedule(node: Node) {
    const { kind, period } = this.#task;
    const now = () => this.library.time.wallNow() - EPOCH_MS;
    const job = { cronTime: cronTimeOf(period), isActive: true };
    const work = async (tick: number) => this.#work(node, tick);
    const guarded = node.client.guard(NAME, work, kind === 'cron' ? { job: () => job } : { every: period });
    for (const tick of this.#ticks) {
      while (now() < tick) await this.sleep(tick - now());
      // A majority always replies in time, so leave any rejection unhandled, which counts as a violation.
      void guarded.call(kind === 'cron' ? job : undefined, tick);
    }
    job.isActive = false;
  }

  async #work({ name, machine }: Node, tick: number) {
    const who = `${name}, ${this.#task.kind} tick at ${tick} ms`;
    const run = { tick, start: this.scheduler.now, end: Infinity };
    this.note(tick, () => `${who} begins`);
    const twin = this.#runs.find((other) =>
      this.#task.kind === 'cron' ? other.tick === tick : run.start < other.start + this.#cooldownMs - SLACK_MS,
    );
    if (twin) this.violated(new Violation('twice', `${who} repeats the run from ${twin.start.toFixed(0)} ms`));
    // A late run excuses the ticks that it overlaps, so its delay needs a limit.
    if (run.start > tick + RETRY_MS)
      this.violated(new Violation('late', `${who} begins at ${run.start.toFixed(0)} ms`));
    this.#runs.push(run);
    const token = this.library.currentLock().fencingToken;
    const section = this.ledger.enter({ key: NAME, who, machine, token, ...ALONE, isHeld: () => true });
    await this.sleep(this.random() * this.#task.workMs);
    this.ledger.leave(section);
    run.end = this.scheduler.now;
  }
}
