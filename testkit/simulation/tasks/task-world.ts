import { isDeepStrictEqual } from 'node:util';
import { heal, LONGEST } from '../faults.ts';
import { ALONE, describe, isStillOurs, Violation } from '../ledger.ts';
import type { Fault } from '../plan.ts';
import type { Call } from '../recovery-rules.ts';
import { EPOCH_MS, World, type Node } from '../world/world.ts';
import { cronTimeOf, type TaskPlan } from './plan.ts';
import { SKEW_MS, TickLedger } from './tick-ledger.ts';

const NAME = 'export';
const RECORD = `lock:{scheduler:${NAME}}:answer`;
const SETTINGS = `lock:{scheduler-settings:${NAME}}:answer`;
const FAILURE = new Error('The export failed');

/** Once a tick can start, it must start within this time, in ms. */
const PROMISED_MS = 10_000;

/** How long the node that fires a tick keeps trying to start it at most, in ms. */
const RETRY_MS = 30_000;

/** How long the commands that start a run take on a slow network, in ms. */
const START_MS = 5_000;

/** How long a node takes from reading the pauses to reporting missed ticks, in ms. */
const REPORT_MS = 1_000;

/** The maximum duration of a fault that leaves the nodes and Redis running, in ms. */
const FAULT_MS = 4_000;

/** The maximum duration of a refusal of writes, in ms. */
const REFUSAL_MS = 12_000;

/** How long a pause or a resume waits for the lock of the settings, in ms, less the drift of its clock. */
const SETTINGS_WAIT_MS = 7_900;

/** How often the world looks for a tick that is late, in ms. */
const LOOK_MS = 2_000;

/** How old a tick must be to be reported as missed, in ms. */
const MISSED_MS = 60_000;

/** The default `retryDelay`, in ms. It doubles with each attempt. */
const RETRY_DELAY_MS = 1_000;

/** How much later a fault can make a start look, in ms. */
function delayOf({ kind, share }: Fault) {
  if (kind === 'stop') return share * LONGEST.stop;
  return kind === 'set clock' ? Math.max(0, 2 * share - 1) * LONGEST.clock : 0;
}

/** A world whose nodes share one scheduled task. */
export class TaskWorld extends World {
  task;
  ticks;
  /** The pauses that Redis had when each node last got the task's lock. */
  #pausesAtGrant = new Map<string, TickLedger['pauses']>();
  #pausesChangedAt = -Infinity;

  /**
   * The latest tick that has fired on each node. It replaces earlier ones, even if the clock is set back afterwards.
   */
  #fired = new Map<Node, number>();

  /** The nodes that have begun to close. A paused process can't, so its job is on until then. */
  #closing = new Set<Node>();

  #standby = new Set<Node>();

  /** When the application turns its jobs back on, in the scheduler's time. */
  #offUntil = 0;

  /** Whether Redis has stored the task's record or settings. */
  #isStored = false;

  /** When the work of a run last ended, in the scheduler's time. */
  #workedAt = 0;

  constructor(...args: ConstructorParameters<typeof World>) {
    super(...args);
    this.task = this.plan.task as TaskPlan;
    this.ticks = new TickLedger(
      this.task,
      (violation) => this.violated(violation),
      (tick) => this.#faultsSince(tick - EPOCH_MS - SKEW_MS).some(({ kind }) => kind !== 'replace'),
    );
    for (const { data } of this.servers) {
      const set = data.SET.bind(data);
      data.SET = (key, value, ...options) => {
        if (key === RECORD || key === SETTINGS) this.#isStored = true;
        if (key === RECORD) this.ticks.stored(JSON.parse(String(value)));
        if (key === SETTINGS) this.#configure(JSON.parse(String(value)));
        return set(key, value, ...options);
      };
    }
    this.on(this.environment, () => void this.#watchForLateTicks());
    this.on(this.environment, () => void this.#beOnCall());
  }

  override begin(node: Node) {
    const { events } = node.client;
    if (this.task.standby && this.random() < this.task.standby) this.#standby.add(node);
    events.on('acquired', () => void this.#pausesAtGrant.set(node.name, this.ticks.pauses));
    const latestTime = () => Math.max(this.library.time.wallNow(), this.#fired.get(node) ?? 0);
    const knowsPauses = () => this.scheduler.now > this.#pausesChangedAt + REPORT_MS;
    events.on('missed', ({ firstTick, tick }) => this.ticks.missed(firstTick, tick, latestTime(), knowsPauses()));
    events.on('exhausted', ({ tick, attempt }) => this.ticks.exhausted(tick, attempt));
    events.on('abandoned', ({ tick, attempt, by }) => this.ticks.abandoned(tick, by ? 'hand' : attempt));
    events.on('skipped', ({ tick, code, standby }) => {
      if (standby) return;
      const { period } = this.task;
      const latest = Math.floor(this.library.time.wallNow() / period) * period;
      if (tick !== undefined) this.ticks.of(tick).wasLeft ??= true;
      else if (code === 'LOCK_BUSY') this.ticks.of(latest).wasLeft = false;
    });
    void this.#schedule(node);
  }

  override async closeNode(node: Node) {
    this.#closing.add(node);
    return super.closeNode(node);
  }

  /** Continues the schedule without faults until each tick of the plan has a result. Returns those results. */
  async settle() {
    const { scheduler, ticks, violations } = this;
    const results = () => ticks.results(EPOCH_MS + this.plan.ms);
    const silent = () => (violations.length > 0 ? undefined : results().find(({ result }) => result === 'silent'));
    heal(this);
    // A deployment or an outage may outlast the plan.
    const isDown = () => this.nodes.length === 0 || this.servers.some(({ isUp, refusal }) => !isUp || refusal);
    for (let upAt = scheduler.now; (silent() || !ticks.record || isDown()) && scheduler.now < this.#settledBy(upAt);) {
      if (isDown() && violations.length === 0) upAt = scheduler.now;
      await scheduler.run(scheduler.now + LOOK_MS);
    }
    if (!ticks.record) this.violated(new Violation('silent', 'the task never got a record'));
    const left = silent();
    if (left) ticks.broken('silent', left.tick, 'was neither completed nor reported');
    // The last tick's lock stays in Redis for a minute, and must not count as left behind.
    this.isOver = true;
    await scheduler.run(scheduler.now + PROMISED_MS, () => violations.length > 0);
    return results().map(({ result }) => result);
  }

  /** When the last ticks must be completed or reported, in the scheduler's time. */
  #settledBy(upAt: number) {
    const { options, workMs, period } = this.task;
    const { ttl, attempts = 1 } = options;
    const tickMs = attempts * (PROMISED_MS + workMs) + (2 ** (attempts - 1) - 1) * RETRY_DELAY_MS;
    // A run that crashes at the end keeps its lease first, and a report may be left to the next run.
    if (attempts === 1) return upAt + ttl + Math.max(MISSED_MS, period) + tickMs;
    // The retries of an older tick come before the last one, and wait for the end of a pause.
    const resumedAt = (this.ticks.pauses.at(-1)?.until ?? 0) - EPOCH_MS;
    return Math.max(upAt, resumedAt) + ttl + MISSED_MS + 2 * tickMs;
  }

  #configure(settings: Parameters<TickLedger['configured']>[0]) {
    if (!isDeepStrictEqual(settings.pauses, this.ticks.pauses)) this.#pausesChangedAt = this.scheduler.now;
    this.ticks.configured(settings);
  }

  /** The option `when`. */
  #mayRun(node: Node) {
    return !this.#standby.has(node) || this.scheduler.now > this.plan.ms;
  }

  /** Fires the task by the node's wall clock, as a `CronJob` does. */
  async #schedule(node: Node) {
    const { period, options } = this.task;
    const { wallNow } = this.library.time;
    const { ticks } = this;
    const after = (ms: number) => (Math.floor(ms / period) + 1) * period;
    const isActive = () => !this.isOver && !this.#closing.has(node);
    const isOn = () => isActive() && this.scheduler.now >= this.#offUntil;
    const job = {
      cronTime: cronTimeOf(period),
      get isActive() {
        if (!isOn()) ticks.seenOffAt = Math.max(ticks.seenOffAt, wallNow());
        if (!isOn() && isActive()) ticks.foundOff(wallNow());
        return isOn();
      },
    };
    const work = async (call: Call | undefined) => this.#work(node, call);
    const guarded = node.client.guard(NAME, work, { ...options, job: () => job, when: () => this.#mayRun(node) });
    for (let next = after(wallNow()); isActive();) {
      if (wallNow() >= next) {
        next = after(wallNow());
        this.#fired.set(node, next - period);
        const call = { isSettled: false };
        if (isOn()) this.#expect(guarded.call(job, call).finally(() => (call.isSettled = true)));
        else this.ticks.switchedOff(wallNow());
      }
      // Sleep in steps, so that no timer outlives the world.
      await this.sleep(Math.min(next - wallNow(), 30_000));
    }
  }

  /** Reports a violation if a call rejects for any reason but its own work or a fault. */
  #expect(call: Promise<unknown>) {
    const [wasStored, since] = [this.#isStored, this.scheduler.now];
    call.catch((error: unknown) => {
      // Until a task is stored, only nodes with an active job know about it.
      if (!wasStored && String(error).includes('there is no task named')) return;
      // The error of a run on another node is a copy, with only its name and text.
      if (String(error) === String(FAILURE)) return;
      // A node whose job is switched off asks the others to run a tick, and they may be stopped or heard late.
      const isUnanswered = String(error).includes('no node that has the task');
      if (isUnanswered && (this.task.standby || this.network.lateUntil > since)) return;
      const hasWaited = String(error).startsWith('LockTimeoutError: ') && this.scheduler.now - since > SETTINGS_WAIT_MS;
      const isOfFault = isUnanswered || hasWaited || /^Lock(Unavailable|Lost|Shutdown)Error: /.test(String(error));
      if (isOfFault && this.#faultsSince(since).length > 0) return;
      this.violated(new Violation('unexpected', describe(error)));
    });
  }

  /**
   * The faults that have been in effect at any moment since a time.
   *
   * @param since in the scheduler's time
   */
  #faultsSince(since: number) {
    const { plan, scheduler, task } = this;
    return plan.faults.filter(({ at, kind, share }) => {
      const awayMs =
        kind === 'outage' || kind === 'deployment' ? 3 * task.period : kind === 'server refuses' ? REFUSAL_MS : 0;
      return at <= scheduler.now && since <= at + share * awayMs + FAULT_MS;
    });
  }

  /**
   * Acts as the operator: pauses, resumes and runs the task through any node. After the plan ends, keeps trying to
   * resume a paused task.
   */
  async #beOnCall() {
    const { period, actions } = this.task;
    const { scheduler, nodes, ticks } = this;
    const { wallNow } = this.library.time;
    const act = (pick: number, action: (client: Node['client']) => Promise<unknown>) => {
      const node = nodes[Math.floor(pick * nodes.length)];
      if (node) this.on(node.machine, () => this.#expect(action(node.client)));
    };
    for (const { at, kind, pick, share } of actions) {
      while (scheduler.now < at && !this.isOver) await this.sleep(Math.min(at - scheduler.now, 30_000));
      if (this.isOver) return;
      this.note(at, () => `on call: ${kind}`);
      if (kind === 'switch off') {
        if (ticks.isPlain) this.#offUntil = scheduler.now + share * 3 * period;
        continue;
      }
      act(pick, async (client) => {
        if (kind === 'resume') return client.resumeTask(NAME);
        if (kind === 'pause') return client.pauseTask(NAME);
        if (kind === 'pause until') return client.pauseTask(NAME, { until: `${Math.ceil(share * 5 * period) + 1}ms` });
        const tick = (Math.floor(wallNow() / period) - Math.floor(share * 3)) * period;
        return this.#runByHand(client, kind === 'run' ? undefined : tick);
      });
    }
    for (; !this.isOver; await this.sleep(LOOK_MS)) {
      const isPaused = ticks.pauses.some(({ until }) => until === undefined);
      if (isPaused && scheduler.now > this.plan.ms) act(0, async (client) => client.resumeTask(NAME));
    }
  }

  async #runByHand(client: Node['client'], tick: number | undefined) {
    const fate = this.ticks.of(tick ?? NaN);
    fate.requests++;
    const { ran } = await client.runTask(NAME, { tick });
    if (!ran) fate.requests--;
  }

  async #work(node: Node, call?: Call) {
    const { name, machine, busy } = node;
    const { tick = NaN, attempt } = this.library.currentTask();
    const lock = this.library.currentLock();
    const who = `${name}, attempt ${attempt} of tick ${tick}`;
    const isHeld = () => isStillOurs(lock);
    this.note((tick || 0) + attempt, () => `${who} begins`);
    if (!this.#mayRun(node)) this.ticks.broken('standby', tick, `runs on ${name}, whose "when" is false`);
    // A plain task's record may lack this run, but only the job and the operator start such a task.
    const isByHand = !call && (this.ticks.isPlain || this.ticks.record?.runs[0]?.by !== undefined);
    if (isByHand) this.ticks.beganByHand(tick);
    else {
      this.ticks.began(tick, attempt);
      // The node may be paused, or its clock set, after its last attempt.
      const delayMs = this.#faultsSince(tick - EPOCH_MS - SKEW_MS).reduce((sum, fault) => sum + delayOf(fault), 0);
      const latestMs = Math.min(RETRY_MS, 0.9 * this.task.period) + START_MS + delayMs;
      const isLate = this.ticks.isPlain && this.library.time.wallNow() - tick > latestMs;
      if (isLate) this.ticks.broken('late', tick, 'begins late, without "catchUp"');
      const pauses = this.#pausesAtGrant.get(name);
      if (isDeepStrictEqual(pauses, this.ticks.pauses) && this.ticks.isPaused(attempt === 1 ? tick : Infinity)) {
        this.ticks.broken('paused', tick, `begins attempt ${attempt} despite a pause`);
      }
    }
    const section = this.ledger.enter({ key: NAME, who, machine, token: lock.fencingToken, ...ALONE, isHeld });
    busy.add(who);
    await this.sleep(this.random() * this.task.workMs);
    busy.delete(who);
    this.#workedAt = this.scheduler.now;
    this.ledger.leave(section);
    const throws = this.random() < this.task.throws;
    this.note(Number(throws), () => `${who} ${throws ? 'throws' : 'returns'}`);
    const forgotten = this.recovery.finished(who, lock, call);
    if (throws) throw FAILURE;
    this.ticks.of(tick).finished.set(isByHand ? 'hand' : attempt, forgotten);
    this.ticks.of(tick).returned.add(attempt);
  }

  /** With `catchUp`, checks that the latest tick starts promptly once a node and Redis are up and no run blocks it. */
  async #watchForLateTicks() {
    const { scheduler, ticks, nodes, servers } = this;
    const { period, options } = this.task;
    for (let possibleSince = 0; options.catchUp && !this.isOver; await this.sleep(LOOK_MS)) {
      const { now } = scheduler;
      const clocks = nodes.map(({ machine }) => machine.wallAt(now));
      const tick = Math.floor(Math.min(...clocks) / period) * period;
      const fault = this.plan.faults.findLast(({ at }) => at <= now);
      const isDue = tick >= ticks.first && tick > (ticks.record?.tick ?? 0);
      const isYoung = Math.max(...clocks) - tick < options.catchUp;
      // A fault may leave a lease behind.
      const isCalm = !fault || now > Math.max(fault.at + FAULT_MS, this.ledger.hinderedUntil) + options.ttl;
      const isUp = nodes.some((node) => this.#mayRun(node)) && servers.every((server) => server.isUp);
      const since = Math.max(possibleSince, this.#workedAt, now - (Math.min(...clocks) - tick));
      const isPaused = [tick, ...clocks].some((at) => ticks.isPaused(at));
      const isRunning = [...nodes, ...this.leaving].some(({ busy }) => busy.size > 0);
      // A retry comes before newer ticks.
      const isBlocked = isRunning || (ticks.record?.open?.retryAt ?? 0) > Math.min(...clocks);
      if (isPaused || isBlocked || !isDue || !isYoung || !isCalm || !isUp) possibleSince = now + LOOK_MS;
      else if (now - since > PROMISED_MS) ticks.broken('catch-up', tick, `could have begun ${PROMISED_MS} ms ago`);
    }
  }
}
