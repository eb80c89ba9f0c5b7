import type { TaskStatus } from 'nestjs-redis-lock';
import { ALONE, describe, isStillOurs, Violation } from '../ledger.ts';
import { World, type Node } from '../world/world.ts';
import { DeploymentLedger, SKEW_MS, type Span } from './deployment-ledger.ts';
import { EVENT } from '../events.ts';
import { coreOf } from '../core-of.ts';
import type { DeploymentPlan, Version } from './deployment-plan.ts';

interface App {
  version: Version;
  isDeleted: boolean;
  guarded?: () => Promise<unknown>;
}

const NAME = 'export';
const LOCK = `lock:{scheduler:${NAME}}`;
const FAILURE = new Error('The export failed');

/** How often the monitor lists the task, in ms. */
const LOOK_MS = 7_000;

/** How long a node may take to start a tick that another node gave back, in ms. */
const TAKE_OVER_MS = 15_000;

/** A world in which the task changes: other schedules and options are deployed node by node, and jobs are deleted. */
export class DeploymentWorld extends World {
  deployments;
  calls;
  /** Keeps every task referenced, so that the history doesn't depend on the garbage collector. */
  #apps = new Map<Node, App>();
  /** A client without the task, as on the command line. */
  #monitor: Node | undefined;
  /** The version that newly started nodes run. */
  #version;
  /** The ticks that a node with `catchUp` or `attempts` has reported as missed. */
  #givenUp = new Set<number>();

  constructor(...args: ConstructorParameters<typeof World>) {
    super(...args);
    const { scheduler } = this;
    this.deployments = this.plan.deployments as DeploymentPlan;
    this.#version = this.deployments.versions[0] as Version;
    this.calls = new DeploymentLedger(
      () => scheduler.now,
      (violation) => this.violated(violation),
    );
    for (const { data } of this.servers) {
      const expire = data.PEXPIRE.bind(data);
      let cooldown: Span | undefined;
      data.PEXPIRE = (key, ms) => {
        if (key === LOCK && data.HGET(key, '@rest')) {
          if (cooldown) cooldown.to = Math.min(cooldown.to, scheduler.now);
          this.calls.obstacles.push((cooldown = { from: scheduler.now, to: scheduler.now + Number(ms) }));
        }
        return expire(key, ms);
      };
    }
    this.startNode();
  }

  override begin(node: Node) {
    if (this.#monitor) {
      node.machine.wallMs += (2 * this.random() - 1) * SKEW_MS;
      const app = { version: this.#version, isDeleted: false };
      this.#apps.set(node, app);
      this.calls.deployed(app.version);
      void this.#schedule(node, app);
    } else {
      this.#monitor = node;
      this.leaving.push(...this.nodes.splice(this.nodes.indexOf(node), 1));
      void this.#watch(node);
      void this.#deploy(node);
    }
  }

  /** Returns the result of each tick, once the last cooldown has ended. */
  async settle() {
    const { scheduler, violations, calls } = this;
    this.isOver = true;
    calls.calm = undefined;
    const end = Math.max(scheduler.now, ...calls.obstacles.map(({ to }) => to));
    // A retry waits for the cooldown of the attempt before it, and has one of its own.
    const longestMs = Math.max(
      ...this.deployments.versions.map(({ period, options }) => 2.5 * period * (options.attempts ?? 1)),
    );
    await scheduler.run(end + longestMs, () => violations.length > 0);
    return calls.results;
  }

  async #deploy({ client }: Node) {
    const { scheduler, calls, deployments } = this;
    for (const [index, { kind, version, nodeMs, pauseMs, ms }] of deployments.steps.entries()) {
      const end = scheduler.now + ms;
      await this.#pass(1_000);
      if (this.isOver) return;
      const old = this.#version;
      this.#version = deployments.versions[version] as Version;
      if (old.kind !== this.#version.kind || old.period !== this.#version.period) calls.changedAt = scheduler.now;
      this.note(index, () => `STEP: ${kind} ${JSON.stringify(this.#version)}`);
      if (pauseMs > 0 && calls.calm && calls.calm.state !== 'removed') {
        calls.obstacles.push({ from: scheduler.now - SKEW_MS, to: scheduler.now + pauseMs + SKEW_MS, isPause: true });
        await client.pauseTask(NAME, { until: `${pauseMs}ms` });
      }
      calls.calm = undefined;
      for (const node of index === 0 ? [] : [...this.nodes]) {
        if (kind === 'deploy') this.startNode();
        await this.#pass(nodeMs);
        if (kind.startsWith('delete')) Object.assign(this.#apps.get(node) ?? {}, { isDeleted: true });
        else this.#shutDown(node);
        await this.#pass(nodeMs);
      }
      const isRemoved = kind === 'delete and remove' && (await this.#remove(client));
      const state = kind === 'deploy' ? 'up' : kind === 'all down' ? 'down' : isRemoved ? 'removed' : 'deleted';
      calls.calm = { version: this.#version, since: scheduler.now, state };
      await this.#pass(end - scheduler.now);
      if (kind !== 'all down') continue;
      calls.calm = undefined;
      for (let count = 0; count < this.plan.clients; count++) this.startNode();
    }
  }

  /** Waits for the calls that are under way, and for their retries. */
  async #remove(client: Node['client']) {
    await this.#pass(2 * TAKE_OVER_MS);
    // `--library` may point to a build without `removeTask`.
    return !this.isOver && 'removeTask' in client && client.removeTask(NAME);
  }

  #shutDown(node: Node) {
    if (this.isOver) return;
    this.note(EVENT.shutdown, () => `${node.name} shuts down`);
    this.leaving.push(...this.nodes.splice(this.nodes.indexOf(node), 1));
    this.on(node.machine, () => void node.client.close());
  }

  async #watch({ client }: Node) {
    for (await this.sleep(LOOK_MS); !this.isOver; await this.sleep(LOOK_MS)) {
      const { calm } = this.calls;
      // What `listTasks` does once it has scanned for the names.
      const [status]: TaskStatus[] = await coreOf(client).taskControl.describe([NAME]);
      if (calm !== this.calls.calm || this.isOver) continue;
      this.trace?.add(`the monitor sees ${status?.health.state}`);
      this.calls.listed(status?.health.state);
      for (const { data } of this.servers) if (data.HGET(LOCK, '@rest')) this.calls.startCooldown(data.PTTL(LOCK));
    }
  }

  /** Fires the task as a `CronJob` or `setInterval` does. */
  async #schedule(node: Node, app: App) {
    const { kind, period, lateMs, options } = app.version;
    const { wallNow } = this.library.time;
    const after = (ms: number) => (kind === 'cron' ? Math.floor(ms / period) * period : ms) + period;
    const isActive = () => !this.isOver && !app.isDeleted && this.nodes.includes(node);
    let firedAt: Date | null = null;
    const job = {
      cronTime: {
        source: `each ${period} ms`,
        timeZone: 'UTC',
        getNextDateFrom: (start: Date) => ({ toMillis: () => after(start.getTime()) }),
      },
      lastDate: () => firedAt,
      get isActive() {
        return isActive();
      },
    };
    const schedule = kind === 'cron' ? { job: () => (app.isDeleted ? undefined : job) } : { every: period };
    const work = async () => this.#work(node, app.version);
    const guarded = (app.guarded = node.client.guard(NAME, work, { ...options, ...schedule }));
    const isPlain = !options.catchUp && !options.attempts;
    if (!isPlain) node.client.events.on('missed', ({ tick }) => this.#givenUp.add(tick));
    const maySkip = (tick: number) => isPlain && this.#givenUp.has(tick);
    // A tick can fall between an old node whose clock is behind and a new one whose clock is ahead.
    if (kind === 'cron' && wallNow() % period < 2 * SKEW_MS) this.calls.due(after(wallNow()) - period);
    for (let next = after(wallNow()); isActive(); next = kind === 'cron' ? after(wallNow()) : next + period) {
      while (wallNow() < next && isActive()) await this.#pass(Math.min(next - wallNow(), 30_000));
      if (!isActive()) return;
      firedAt = new Date(wallNow());
      if (kind === 'cron') this.calls.due(next);
      await this.#pass(lateMs);
      if (isActive()) void this.#call(node, guarded, kind === 'cron' ? next : undefined, maySkip);
    }
  }

  async #call(
    node: Node,
    guarded: () => Promise<unknown>,
    tick: number | undefined,
    maySkip: (tick: number) => boolean,
  ) {
    const from = this.scheduler.now;
    try {
      if ((await guarded()) || (tick !== undefined && maySkip(tick))) return;
      const to = this.scheduler.now;
      if (tick === undefined && !this.nodes.includes(node)) {
        this.calls.leftCalls.push({ from, to });
        return;
      }
      await this.sleep(TAKE_OVER_MS);
      this.calls.skipped({ from, to }, tick);
    } catch (error) {
      // These plans have no faults, so only a run that outlasts the drain loses its lock.
      const isLost = this.library.isLockError(error) && Reflect.get(error, 'reason') === 'shutdown';
      if (error !== FAILURE && !isLost) this.violated(new Violation('unexpected', describe(error)));
    }
  }

  async #work({ name, machine, busy }: Node, version: Version) {
    const { tick, attempt } = this.library.currentTask();
    const lock = this.library.currentLock();
    const who = `${name}, attempt ${attempt} of tick ${tick}`;
    const isHeld = () => isStillOurs(lock);
    this.note((tick ?? 0) + attempt, () => `${who} begins`);
    const live = this.nodes.flatMap((node) => this.#apps.get(node)?.version ?? []);
    const run = this.calls.began(version, live, tick, attempt);
    const section = this.ledger.enter({ key: NAME, who, machine, token: lock.fencingToken, ...ALONE, isHeld });
    busy.add(who);
    await this.sleep(this.random() * this.deployments.workMs);
    busy.delete(who);
    this.ledger.leave(section);
    const throws = this.random() < this.deployments.throws;
    this.note(Number(throws), () => `${who} ${throws ? 'throws' : 'returns'}`);
    this.calls.ended(run, !isHeld() ? 'lost' : throws ? 'failed' : 'ok');
    if (throws) throw FAILURE;
    return true;
  }

  /** Sleeps in steps, so that no timer outlives the world. */
  async #pass(ms: number) {
    for (let left = ms; left > 0 && !this.isOver; left -= 30_000) await this.sleep(Math.min(left, 30_000));
  }
}
