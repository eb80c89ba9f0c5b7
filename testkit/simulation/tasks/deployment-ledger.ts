import { Violation } from '../ledger.ts';
import { EPOCH_MS } from '../world/world.ts';
import type { Version } from './deployment-plan.ts';

/** In ms of true time. */
export interface Span {
  from: number;
  to: number;
}

type Run = Span & { tick: number | undefined; attempt: number; isLast: boolean; outcome?: 'ok' | 'failed' | 'lost' };

/** The maximum skew of a node's clock, in ms. */
export const SKEW_MS = 3_000;

/** How late a run must be for its task to show as overdue, in ms. */
const OVERDUE_MS = 10_000;

/** How long it may take until a task shows as overdue, or until a node checks it, in ms. */
const NOTICE_MS = OVERDUE_MS + 2 * SKEW_MS + 1_000;

/** How long the commands around a run take at most, in ms. */
const COMMANDS_MS = 1_000;

/** The longest time between two checks of a node that waits for the task's lock, in ms. */
const CHECK_MS = 5_000;

/** The states for which `tasks --check` fails. */
const TROUBLE = new Set(['overdue', 'failed', 'missed']);

/** The longest cooldown that a version sets, in ms. */
function cooldownOf({ kind, period, options: { minHold = 0 } }: Version) {
  return Math.max(minHold, kind === 'interval' ? 0.9 * period : 0);
}

/** Whether two spans meet, with the commands around them. */
function overlaps(one: Span, other: Span) {
  return one.from - COMMANDS_MS <= other.to && other.from <= one.to + COMMANDS_MS;
}

/** Checks a task that changes across deployments against what really happened. Never reads the task's record. */
export class DeploymentLedger {
  /** The version that all nodes run, and since when. Undefined while the nodes differ. */
  calm: { version: Version; since: number; state: 'up' | 'down' | 'deleted' | 'removed' } | undefined;
  /** Pauses and cooldowns. */
  obstacles: (Span & { isPause?: boolean })[] = [];
  /** When the first node with the newest schedule started. */
  changedAt = 0;
  /** The calls of intervals whose node began to shut down meanwhile, and that didn't run. */
  leftCalls: Span[] = [];
  now: () => number;
  found: (violation: Violation) => void;
  #runs: Run[] = [];
  /** The result of each tick that has been due. */
  #ticks = new Map<number, string>();
  #removedAt = -1;
  /** No run may begin before this, whichever of the deployed versions starts it. */
  #cooldownUntil = 0;

  /** @param now the true time */
  constructor(now: () => number, found: (violation: Violation) => void) {
    this.now = now;
    this.found = found;
  }

  /** The result of each tick. */
  get results() {
    return [...this.#ticks.values()];
  }

  due(tick: number) {
    if (!this.#ticks.has(tick)) this.#ticks.set(tick, 'not run, while deploying');
  }

  /** Called when a node runs a version, which may shorten the current cooldown to that version's. */
  deployed({ kind, period }: Version) {
    const ownMs = kind === 'interval' ? 0.9 * period : 0;
    this.#cooldownUntil = Math.min(this.#cooldownUntil, (this.#runs.at(-1)?.from ?? 0) + ownMs);
  }

  began(version: Version, live: Version[], tick: number | undefined, attempt: number) {
    const from = this.now();
    if (from < this.#cooldownUntil - COMMANDS_MS) this.#broken('twice', 'an interval runs twice in one period');
    if (tick !== undefined && attempt === 1 && this.#runs.some((run) => run.tick === tick)) {
      this.#broken('twice', `tick ${tick} runs again`);
    }
    const run: Run = { from, to: Infinity, tick, attempt, isLast: attempt >= (version.options.attempts ?? 1) };
    this.#runs.push(run);
    this.#cooldownUntil = Infinity;
    for (const each of [version, ...live]) this.deployed(each);
    return run;
  }

  ended(run: Run, outcome: NonNullable<Run['outcome']>) {
    Object.assign(run, { to: this.now(), outcome });
    if (run.tick === undefined || outcome !== 'ok') return;
    const isLate = run.from + EPOCH_MS - run.tick > 60_000;
    this.#ticks.set(run.tick, isLate ? 'completed late, while deploying' : 'completed, while deploying');
  }

  /** Checks that a call was skipped only because another node ran it, or a run, pause or cooldown blocked it. */
  skipped({ from, to }: Span, tick?: number) {
    if (tick !== undefined && this.#runs.some((run) => run.tick === tick)) return;
    // A node that begins to shut down just after it got the lock leaves an interval's run to the next call.
    if (tick === undefined && this.leftCalls.some((left) => left.from <= to && from <= left.to)) return;
    // A pending retry takes priority over a tick that becomes due.
    const runs = this.#runs.map((run) => ({
      ...run,
      to: run.isLast || run.outcome === 'ok' ? run.to : run.to + NOTICE_MS,
    }));
    const dueAt = tick === undefined ? from : tick - EPOCH_MS;
    // A pause also stops a late call for a tick that it covers. Anything else must be in the way of the call itself.
    const isInTheWay = (span: DeploymentLedger['obstacles'][number]) =>
      overlaps(span, { from, to }) || (span.isPause && overlaps(span, { from: dueAt, to: dueAt }));
    const version = this.#settledVersion(from);
    // A `minHold` of up to one period ends before the next tick, but a retry may take that tick's place.
    const skewed = { from: dueAt - SKEW_MS, to };
    const isDisplaced = this.#runs.some((run) => run.attempt > 1 && overlaps(run, skewed));
    // The retry of a tick that the deployed schedule doesn't have can get the whole `minHold`.
    const last = this.#runs.findLast((run) => run.from < from);
    const isStray = last && last.attempt > 1 && version && (last.tick ?? 0) % version.period !== 0;
    const skipsNoTick = version?.kind === 'cron' && cooldownOf(version) <= version.period && !isDisplaced && !isStray;
    if ([...runs, ...this.obstacles.filter(({ isPause }) => isPause || !skipsNoTick)].some(isInTheWay)) return;
    this.#broken('vetoed', `the call at ${from.toFixed(0)} ms is skipped, with no run, pause or cooldown in its way`);
  }

  /**
   * Checks that the cooldown fits the deployed version after one period, by which time every node has made a call.
   *
   * @param remainingMs of the cooldown that Redis has now
   */
  startCooldown(remainingMs: number) {
    const version = this.#settledVersion(this.now());
    const ownMs = version ? cooldownOf(version) : Infinity;
    if (remainingMs <= ownMs) return;
    this.#broken('cooldown', `${remainingMs} ms are left of a cooldown, and the deployed code sets ${ownMs} ms`);
  }

  /** The version that all nodes run, if each has made a call by a time. */
  #settledVersion(at: number) {
    if (this.calm?.state !== 'up') return undefined;
    const { version, since } = this.calm;
    return at < since + version.period + version.lateMs + NOTICE_MS ? undefined : version;
  }

  /** Checks that, after a deployment has settled, the task is unhealthy if and only if work is outstanding. */
  listed(state: string | undefined) {
    if (!this.calm) return;
    const { kind, period } = this.calm.version;
    if (this.calm.state === 'down' && kind === 'cron') this.due(Math.floor((EPOCH_MS + this.now()) / period) * period);
    if (this.calm.state === 'removed') this.#removedAt = this.now();
    if ((this.calm.state === 'removed') !== (state === undefined)) {
      return this.#broken('listed', `the task is ${state ?? 'not listed'}, and its nodes are ${this.calm.state}`);
    }
    const isUndone = state === undefined ? undefined : this.#isUndone(this.calm, state);
    if (isUndone === undefined || isUndone === TROUBLE.has(state ?? '')) return;
    if (isUndone) this.#broken('no alarm', `the task is ${state}, although work is undone`);
    else if (state !== 'overdue' || !(this.#awaitsFirstRun(this.calm) || this.#awaitsNextCheck(this.calm)))
      this.#broken('false alarm', `the task is ${state}, although nothing is undone`);
  }

  /**
   * Whether work is outstanding. Undefined if either answer is valid, such as during a run.
   *
   * @param shown the state that the task is listed with
   */
  #isUndone({ version, since, state }: NonNullable<DeploymentLedger['calm']>, shown: string) {
    const now = this.now();
    const last = this.#runs.findLast(({ from }) => from > this.#removedAt);
    if (last && (now < last.to + COMMANDS_MS || last.outcome === 'lost')) return undefined;
    if (state === 'down') {
      const dueBy =
        Math.max(since, ...this.obstacles.map(({ to }) => to)) + (version.kind === 'cron' ? 1 : 2) * version.period;
      return now > dueBy + NOTICE_MS || undefined;
    }
    if (last?.outcome === 'failed') return last.isLast || undefined;
    const newest = Math.max(...this.#ticks.keys());
    // A tick missed before the task became an interval may show as missed until the interval's first unpaused call.
    const wasPaused =
      shown === 'missed' && this.obstacles.some(({ isPause, to }) => isPause && now < to + version.period + NOTICE_MS);
    const hasTicks = version.kind === 'cron' || (last?.tick !== undefined && (wasPaused || !this.#settledVersion(now)));
    return hasTicks && this.#ticks.get(newest)?.startsWith('not run') ? undefined : false;
  }

  /** Whether an interval is overdue only because new nodes count it from their own start. */
  #awaitsFirstRun({ version: { kind, period }, since }: NonNullable<DeploymentLedger['calm']>) {
    const last = this.#runs.at(-1) ?? { from: 0, to: 0 };
    const resumes = this.obstacles.filter(({ isPause }) => isPause).map(({ to }) => to - SKEW_MS);
    const dueAt = Math.max(last.to - SKEW_MS, this.changedAt - SKEW_MS, ...resumes) + 2 * period;
    return kind === 'interval' && last.from < since && this.now() > dueAt + OVERDUE_MS;
  }

  /**
   * Whether an old schedule's cooldown has just ended. Until then, a node with `catchUp` or `attempts` couldn't record
   * the new schedule.
   */
  #awaitsNextCheck({ version: { kind, options }, since }: NonNullable<DeploymentLedger['calm']>) {
    const cooldown = this.obstacles.findLast(({ isPause }) => !isPause);
    if (kind !== 'cron' || !(options.catchUp || options.attempts) || !cooldown) return false;
    return (
      cooldown.to > since && (this.#runs.at(-1)?.from ?? 0) < since && this.now() < cooldown.to + CHECK_MS + COMMANDS_MS
    );
  }

  #broken(kind: string, what: string) {
    this.found(new Violation(kind, what));
  }
}
