import type { LockClient } from 'nestjs-redis-lock';
import { randomOf } from '../../campaign/plan.ts';
import { SimulatedRedis } from '../redis/connection.ts';
import { RedisServer } from '../redis/server.ts';
import { Caller } from '../callers.ts';
import { FreeKeyRule } from '../free-key-rule.ts';
import { FENCE } from '../key-state.ts';
import { describe, Ledger, Violation } from '../ledger.ts';
import type { Library } from '../library.ts';
import { Payments } from '../payments.ts';
import type { Plan } from '../plan.ts';
import { RecoveryRules } from '../recovery-rules.ts';
import { Trace } from '../trace.ts';
import { install } from './install.ts';
import { Machine } from './machine.ts';
import { Network } from './network.ts';
import { PHASE, Scheduler } from './scheduler.ts';

/** A process with its client; nodes that share a memory store run on one machine. */
export interface Node {
  name: string;
  machine: Machine;
  client: LockClient;
  /** The names of its active callers and runs. */
  busy: Set<string>;
  /** Aborts the calls of its batches that still wait. */
  waits?: AbortController;
}

/** The approximate start time of all wall clocks. */
export const EPOCH_MS = Date.UTC(2026, 0, 1);

/** The maximum offset and drift rate of a clock, relative to true time. */
const CLOCK_ERROR = { ms: 2_000, rate: 0.004 };

/** How many servers there are. */
const SERVERS = { single: 1, redlock: 5, memory: 0 };

/** One run: the servers, the clients and everything between them. */
export class World {
  scheduler = new Scheduler();
  nodes: Node[] = [];
  violations: Violation[] = [];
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
  /** Processes that are shutting down. */
  leaving: Node[] = [];
  /** The machine that injects faults. */
  environment = new Machine('environment');
  library: Library;
  plan: Plan;
  /** The log of the run, if one was requested. */
  trace;
  random;
  network: Network;
  ledger: Ledger;
  uninstall;
  servers;
  /** The machine of all clients that share a memory store. */
  home;
  store;
  #machines = 0;
  #guests = 0;

  constructor(library: Library, plan: Plan, records = false) {
    this.library = library;
    this.plan = plan;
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
    this.home = plan.topology === 'memory' ? this.newMachine('the process') : undefined;
    this.store = this.home && this.scheduler.as(this.home, () => new library.MemoryLockStore());
    for (const { machine, data } of this.servers) {
      if (plan.aheadMs > 0) data.SET(FENCE, String(Math.floor((machine.wallAt(0) + plan.aheadMs) * 1_000)));
    }
  }

  newMachine(name: string) {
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
      const node: Node = { name, machine, client: this.connect(name), busy: new Set() };
      this.nodes.push(node);
      this.freeKeys.watch(node);
      this.begin(node);
    });
  }

  /** Starts a process's work, once its client exists. */
  begin(node: Node) {
    for (let number = 1; number <= this.plan.callers; number++) {
      void new Caller(this, node, `${node.name}, caller ${number}`).live();
    }
  }

  /** Schedules code, including its async continuations, on a machine. */
  on(machine: Machine, code: () => void) {
    this.scheduler.schedule(machine, PHASE.arrival, this.scheduler.now, code);
  }

  connect(name: string) {
    const options = {
      shutdown: { drain: 2_000 },
      logger: {
        warn: (message: string) => {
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

  /** A stand-in for an ioredis client, for each server. */
  connections(): any[] {
    return this.servers.map(
      (_, index) => new SimulatedRedis(this.network, () => this.servers[index] as RedisServer, {}),
    );
  }

  closeNode(node: Node) {
    return node.client.close();
  }

  /** Runs an action as a guest caller in another process. */
  visit(node: Node, name: string, act: (guest: Caller) => Promise<void>) {
    const { scheduler } = this;
    const guest = new Caller(this, node, `${name} (${++this.#guests})`);
    node.busy.add(guest.name);
    const begin = () => void guest.do(async () => act(guest)).then(() => node.busy.delete(guest.name));
    scheduler.schedule(node.machine, PHASE.arrival, scheduler.now + this.random(), begin);
  }

  /** Tells the checks that the server may have lost the locks and results that it has stored so far. */
  allowLoss(server: RedisServer) {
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

  sleep(ms: number): Promise<void> {
    const { scheduler } = this;
    return new Promise((resolve) => {
      scheduler.schedule(scheduler.machine, PHASE.timer, scheduler.dueIn(scheduler.machine, ms), resolve, ms);
    });
  }

  /** Adds an event to the history's digest, and to the trace if there is one. */
  note(what: number, line: () => string) {
    const { now } = this.scheduler;
    this.digest = Math.imul(this.digest ^ Math.floor(now * 1_000), 0x01000193);
    this.digest = Math.imul(this.digest ^ (what % 2 ** 32), 0x01000193) >>> 0;
    this.trace?.add(line());
  }

  violated(violation: Violation) {
    this.violations.push(violation);
    this.trace?.add(`BROKEN: ${violation.message}`);
  }
}
