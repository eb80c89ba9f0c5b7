import { heal } from '../faults.mjs';
import { ALONE, describe, isStillOurs, Violation } from '../ledger.mjs';
import { EPOCH_MS, World } from '../world/world.mjs';
import { TickLedger } from './tick-ledger.mjs';

/** @typedef {import('../world/world.mjs').Station} Station */

const NAME = 'export';
const RECORD = `lock:{scheduler:${NAME}}:answer`;
const FAILURE = new Error('The export failed');

/** A tick must begin this soon after that has become possible, in ms. */
const PROMISED_MS = 10_000;

/** A fault that leaves nodes and Redis running is over after this, in ms. */
const FAULT_MS = 4_000;

/** How often the world looks for a tick that is late, in ms. */
const LOOK_MS = 2_000;

/** How long the last ticks may take to be completed or reported, in ms. */
const SETTLE_MS = 900_000;

/** A world whose nodes share one scheduled task. */
export class TaskWorld extends World {
  /** @param {ConstructorParameters<typeof World>} args */
  constructor(...args) {
    super(...args);
    this.task = /** @type {import('./plan.mjs').TaskPlan} */ (this.plan.task);
    this.ticks = new TickLedger(this.task, (violation) => this.violated(violation));
    for (const { data } of this.servers) {
      const set = data.SET.bind(data);
      data.SET = (key, value, ...options) => {
        if (key === RECORD) this.ticks.stored(JSON.parse(String(value)));
        return set(key, value, ...options);
      };
    }
    this.on(this.nature, () => void this.#watchForLateTicks());
  }

  /** @override @param {Station} station */
  begin(station) {
    const { events } = station.client;
    events.on('missed', ({ firstTick, tick }) => this.ticks.missed(firstTick, tick, this.library.time.wallNow()));
    events.on('exhausted', ({ tick, attempt }) => this.ticks.exhausted(tick, attempt));
    void this.#schedule(station);
  }

  /** The schedule goes on without faults until each tick of the plan has a result. Returns those results. */
  async settle() {
    const { scheduler, ticks, violations } = this;
    const results = () => ticks.results(EPOCH_MS + this.plan.ms);
    const silent = () => (violations.length > 0 ? undefined : results().find(({ result }) => result === 'silent'));
    heal(this);
    while ((silent() || !ticks.record) && scheduler.now < this.plan.ms + SETTLE_MS)
      await scheduler.run(scheduler.now + LOOK_MS);
    if (!ticks.record) this.violated(new Violation('silent', 'the task never got a record'));
    const left = silent();
    if (left) ticks.broken('silent', left.tick, 'was neither completed nor reported');
    // The lock of the last tick rests for a minute, and must not count as left behind.
    this.isOver = true;
    await scheduler.run(scheduler.now + PROMISED_MS, () => violations.length > 0);
    return results().map(({ result }) => result);
  }

  /** Fires the task by the node's wall clock, as a `CronJob` does. @param {Station} station */
  async #schedule(station) {
    const { period, options } = this.task;
    const { wallNow } = this.library.time;
    const after = (/** @type {number} */ ms) => (Math.floor(ms / period) + 1) * period;
    const isActive = () => !this.isOver && this.stations.includes(station);
    const job = {
      cronTime: {
        source: `every ${period} ms`,
        timeZone: 'UTC',
        getNextDateFrom: (/** @type {Date} */ start) => ({ toMillis: () => after(start.getTime()) }),
      },
      get isActive() {
        return isActive();
      },
    };
    const guarded = station.client.guard(NAME, async () => this.#work(station), { ...options, job: () => job });
    for (let next = after(wallNow()); isActive();) {
      if (wallNow() >= next) {
        next = after(wallNow());
        this.ticks.firedAt = Math.max(this.ticks.firedAt, wallNow());
        guarded.call(job).catch((/** @type {unknown} */ error) => {
          if (error === FAILURE || (this.library.isLockError(error) && error.code !== 'LOCK_ARGUMENT')) return;
          this.violated(new Violation('unexpected', describe(error)));
        });
      }
      // In steps, so that no timer outlives the world.
      await this.sleep(Math.min(next - wallNow(), 30_000));
    }
  }

  /** @param {Station} station */
  async #work({ name, machine, busy }) {
    const { tick = NaN, attempt } = this.library.currentTask();
    const lock = this.library.currentLock();
    const who = `${name}, attempt ${attempt} of tick ${tick}`;
    const isHeld = () => isStillOurs(lock);
    this.note(tick + attempt, () => `${who} begins`);
    if (isHeld()) this.ticks.began(tick, attempt);
    const stay = this.ledger.enter({ key: NAME, who, machine, token: lock.fencingToken, ...ALONE, isHeld });
    busy.add(who);
    await this.sleep(this.random() * this.task.workMs);
    busy.delete(who);
    this.ledger.leave(stay);
    const throws = this.random() < this.task.throws;
    this.note(Number(throws), () => `${who} ${throws ? 'throws' : 'returns'}`);
    if (throws) throw FAILURE;
    this.ticks.of(tick).returned.add(attempt);
  }

  /** With `catchUp`, the latest tick must begin soon once a node is up, Redis answers and no run is in the way. */
  async #watchForLateTicks() {
    const { scheduler, ticks, stations, servers } = this;
    const { period, options } = this.task;
    for (let possibleSince = 0; options.catchUp && !this.isOver; await this.sleep(LOOK_MS)) {
      const { now } = scheduler;
      const clocks = stations.map(({ machine }) => machine.wallAt(now));
      const tick = Math.floor(Math.min(...clocks) / period) * period;
      const fault = this.plan.faults.findLast(({ at }) => at <= now);
      const isDue = tick >= ticks.first && tick > (ticks.record?.tick ?? 0);
      const isYoung = Math.max(...clocks) - tick < options.catchUp;
      // A fault may leave a lease behind.
      const isCalm = !fault || now > fault.at + FAULT_MS + options.ttl;
      const isUp = stations.length > 0 && servers.every((server) => server.isUp);
      const since = Math.max(possibleSince, now - (Math.min(...clocks) - tick));
      if (!isDue || !isYoung || !isCalm || !isUp || ticks.record?.open) possibleSince = now + LOOK_MS;
      else if (now - since > PROMISED_MS) ticks.broken('catch-up', tick, `could have begun ${PROMISED_MS} ms ago`);
    }
  }
}
