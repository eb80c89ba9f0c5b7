import { randomOf } from '../../campaign/plan.ts';
import { SimulatedRedis } from '../redis/connection.ts';
import { RedisServer } from '../redis/server.ts';
import { Caller } from '../callers.ts';
import { FreeKeyRule } from '../free-key-rule.ts';
import { FENCE } from '../key-state.ts';
import { describe, Ledger, Violation } from '../ledger.ts';
import { Payments } from '../payments.ts';
import { RecoveryRules } from '../recovery-rules.ts';
import { Trace } from '../trace.ts';
import { install } from './install.ts';
import { Machine } from './machine.ts';
import { Network } from './network.ts';
import { PHASE, Scheduler } from './scheduler.ts';

/**
 * @typedef {import('../library.ts').Library} Library
 * @typedef {import('../plan.ts').Plan} Plan
 * @typedef {import('nestjs-redis-lock').LockClient} LockClient
 *
 * @typedef {object} Node a process with its client; nodes that share a memory store run on one machine
 * @property {string} name
 * @property {Machine} machine
 * @property {LockClient} client
 * @property {Set<string>} busy the names of its active callers and runs
 * @property {AbortController} [waits] aborts the calls of its batches that still wait
 */

/** The approximate start time of all wall clocks. */
export const EPOCH_MS = Date.UTC(2026, 0, 1);

/** The maximum offset and drift rate of a clock, relative to true time. */
const CLOCK_ERROR = { ms: 2_000, rate: 0.004 };

/** How many servers there are. */
const SERVERS = { single: 1, redlock: 5, memory: 0 };

/** One run: the servers, the clients and everything between them. */
export class World {
  scheduler = new Scheduler();
  /** @type {Node[]} */
  nodes = [];
  /** @type {Violation[]} */
  violations = [];
  /** A hash of the run's history. */
  digest = 0x811c9dc5;
  isOver = false;
  /** Whether all clients have been told to close. */
  isClosing = false;
  /** When the latest fault began, or when an aimed one ends, in ms of true time. */
  faultAt = 0;
  recovery = new RecoveryRules(this);
  freeKeys = new FreeKeyRule(this);
  isFailingOver = false;
  /** No caller is interrupted before this, in ms of true time. */
  interruptedUntil = 0;
  payments = new Payments();
  /** Processes that are shutting down. @type {Node[]} */
  leaving = [];
  /** The machine that injects faults. */
  environment = new Machine('environment');
  #machines = 0;
  #guests = 0;

  /** @param {Library} library @param {Plan} plan @param {boolean} [records] */
  constructor(library, plan, records = false) {
    this.library = library;
    this.plan = plan;
    /** The log of the run, if one was requested. */
    this.trace = records ? new Trace(this.scheduler, library.scripts) : undefined;
    this.random = randomOf(plan.seed ^ 0x5eed);
    this.network = new Network(this.scheduler, this.random);
    this.network.slow = { share: plan.slow, ms: plan.slowMs };
    this.network.lateGrants = plan.lateGrants;
    this.network.trace = this.trace;
    this.network.onReply = (line, reply) => this.recovery.received(line, reply);
    this.ledger = new Ledger(this.scheduler, (violation) => this.violated(violation));
    this.scheduler.failed = (error) => this.violated(new Violation('uncaught', describe(error)));
    this.uninstall = install(library.time, this.scheduler, this.random);
    this.servers = Array.from(
      { length: plan.servers ?? SERVERS[plan.topology] },
      (_, index) => new RedisServer(this.newMachine(`server ${index + 1}`)),
    );
    /** The machine of all clients that share a memory store. */
    this.home = plan.topology === 'memory' ? this.newMachine('the process') : undefined;
    this.store = this.home && this.scheduler.as(this.home, () => new library.MemoryLockStore());
    for (const { machine, data } of this.servers) {
      if (plan.aheadMs > 0) data.SET(FENCE, String(Math.floor((machine.wallAt(0) + plan.aheadMs) * 1_000)));
    }
  }

  /** @param {string} name */
  newMachine(name) {
    const { random } = this;
    const off = () => this.plan.clockError * (2 * random() - 1);
    return new Machine(name, {
      rate: 1 + off() * CLOCK_ERROR.rate,
      startedMs: 1_000 + Math.floor(random() * 1e6),
      wallMs: EPOCH_MS + off() * CLOCK_ERROR.ms,
      lateMs: 0.01 + random() * 0.5,
    });
  }

  /** Starts a process with its callers. */
  startNode() {
    if (this.isOver) return;
    const name = `client ${++this.#machines}`;
    const machine = this.home ?? this.newMachine(name);
    this.on(machine, () => {
      const node = { name, machine, client: this.connect(name), busy: new Set() };
      this.nodes.push(node);
      this.freeKeys.watch(node);
      this.begin(node);
    });
  }

  /** Starts a process's work, once its client exists. @param {Node} node */
  begin(node) {
    for (let number = 1; number <= this.plan.callers; number++) {
      void new Caller(this, node, `${node.name}, caller ${number}`).live();
    }
  }

  /**
   * Schedules code, including its async continuations, on a machine.
   *
   * @param {Machine} machine
   * @param {() => void} code
   */
  on(machine, code) {
    this.scheduler.schedule(machine, PHASE.arrival, this.scheduler.now, code);
  }

  /** @param {string} name */
  connect(name) {
    const options = {
      shutdown: { drain: 2_000 },
      logger: {
        warn: (/** @type {string} */ message) => {
          this.recovery.logged(message);
          this.trace?.add(`${name} logs: ${message}`);
        },
      },
    };
    if (this.store) return this.library.createLockClient({ ...options, store: this.store });
    const connections = this.connections();
    return this.library.createLockClient({
      ...options,
      // A thread would run on the real clock and network.
      watchdog: 'main',
      ...(this.plan.topology === 'redlock'
        ? { nodes: connections, nodeTimeout: this.plan.aimed?.nodeTimeout }
        : { connection: connections[0] }),
    });
  }

  /** A stand-in for an ioredis client, for each server. @returns {any[]} */
  connections() {
    return this.servers.map(
      (_, index) => new SimulatedRedis(this.network, () => /** @type {RedisServer} */ (this.servers[index]), {}),
    );
  }

  /** @param {Node} node */
  closeNode(node) {
    return node.client.close();
  }

  /**
   * Runs an action as a guest caller in another process.
   *
   * @param {Node} node
   * @param {string} name
   * @param {(guest: Caller) => Promise<void>} act
   */
  visit(node, name, act) {
    const { scheduler } = this;
    const guest = new Caller(this, node, `${name} (${++this.#guests})`);
    node.busy.add(guest.name);
    const begin = () => void guest.do(async () => act(guest)).then(() => node.busy.delete(guest.name));
    scheduler.schedule(node.machine, PHASE.arrival, scheduler.now + this.random(), begin);
  }

  /**
   * Tells the checks that the server may have lost the locks and results that it has stored so far.
   *
   * @param {RedisServer} server
   */
  allowLoss(server) {
    server.tick(this.scheduler.now);
    const { data } = server;
    // Each token also reserves a few numbers after it.
    const highest = Math.max(data.nowUs, Number(data.GET(FENCE))) + 64;
    this.ledger.allowLoss(Math.max(this.ledger.lostBelow, highest));
    this.payments.allowLoss();
  }

  /** The machine that runs the current code. */
  get machine() {
    return this.scheduler.machine;
  }

  /** @param {number} ms @returns {Promise<void>} */
  sleep(ms) {
    const { scheduler } = this;
    return new Promise((resolve) => {
      scheduler.schedule(scheduler.machine, PHASE.timer, scheduler.dueIn(scheduler.machine, ms), resolve, ms);
    });
  }

  /**
   * Adds an event to the history's digest, and to the trace if there is one.
   *
   * @param {number} what
   * @param {() => string} line
   */
  note(what, line) {
    const { now } = this.scheduler;
    this.digest = Math.imul(this.digest ^ Math.floor(now * 1_000), 0x01000193);
    this.digest = Math.imul(this.digest ^ (what % 2 ** 32), 0x01000193) >>> 0;
    this.trace?.add(line());
  }

  /** @param {Violation} violation */
  violated(violation) {
    this.violations.push(violation);
    this.trace?.add(`BROKEN: ${violation.message}`);
  }
}
