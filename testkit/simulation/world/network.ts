import { isRefusal } from '../redis/refusals.ts';
import { PHASE } from './scheduler.ts';

/**
 * @typedef {import('./scheduler.ts').Scheduler} Scheduler
 * @typedef {import('./machine.ts').Machine} Machine
 * @typedef {import('../redis/server.ts').RedisServer} RedisServer
 * @typedef {{ name: string, args: readonly unknown[], sentAt: number }} Command `sentAt` is in ms of true time
 */

/** How long a message takes if nothing holds it up, in ms. */
const TRIP_MS = { min: 0.05, max: 0.4 };

/** How long a published message may be held up, in ms. */
const LATE_GRANT_MS = 6_000;

/** The longest time that a server takes to notice a closed connection, in ms. */
const NOTICES_MS = 20;

/** The simulated network. As in TCP, messages keep their order within a connection, but not across connections. */
export class Network {
  /** @type {Set<Line>} */
  lines = new Set();
  /** The fraction of messages that are delayed, and the longest delay in ms. */
  slow = { share: 0, ms: 0 };
  /** The fraction of published messages that are delayed by seconds, along with the messages behind them. */
  lateGrants = 0;
  /** When the last of those arrives, in ms of true time. */
  lateUntil = 0;
  /**
   * For each server: when an aimed fault ends, a message was last lost, or a broken connection is next retried, in ms
   * of true time.
   *
   * @type {Map<RedisServer, number>}
   */
  troubledUntil = new Map();
  /** The latency added to every round trip, in ms. */
  latencyMs = 0;
  /** The delay added each way between a client and a server, in ms. @type {Map<Machine, Map<RedisServer, number>>} */
  delays = new Map();
  /** @type {Set<(line: Line, to: Machine) => boolean>} */
  #partitions = new Set();
  /**
   * The messages that wait for a partition to end, in order.
   *
   * @type {{ line: Line, to: Machine, arrived: () => void }[]}
   */
  #held = [];

  /** @type {import('../trace.ts').Trace | undefined} */
  trace;
  /** Called with each reply that reaches a client. @type {((line: Line, reply: unknown) => void) | undefined} */
  onReply;
  /** Called with each published message that is lost. @type {((server: RedisServer, message: string) => void) | undefined} */
  onLost;
  /**
   * Called just before a command is sent, before it runs, and before its reply is read.
   *
   * @type {((step: 'command' | 'run' | 'reply', line: Line, command: Command) => void) | undefined}
   */
  onStep;

  /** @param {Scheduler} scheduler @param {() => number} random */
  constructor(scheduler, random) {
    this.scheduler = scheduler;
    this.random = random;
  }

  /** @param {RedisServer} server @param {number} ms how long from now */
  trouble(server, ms) {
    this.troubledUntil.set(server, Math.max(this.troubledUntil.get(server) ?? 0, this.scheduler.now + ms));
  }

  /** @param {Machine} machine @param {RedisServer} server */
  connect(machine, server) {
    return new Line(this, machine, server);
  }

  /**
   * The arrival time of a message sent now. It never overtakes an earlier message.
   *
   * @param {Line} line
   * @param {number} before
   */
  arrival({ machine, server }, before) {
    const { random, slow } = this;
    let ms = this.latencyMs / 2 + TRIP_MS.min + random() * (TRIP_MS.max - TRIP_MS.min);
    ms += this.delays.get(machine)?.get(server) ?? 0;
    if (slow.share > 0 && random() < slow.share) ms += random() * slow.ms;
    return Math.max(before, this.scheduler.now + ms);
  }

  /**
   * Blocks the matching connections, including new ones, without notifying either end. Returns a function that ends the
   * partition. All blocked messages then arrive, because TCP retransmits them.
   *
   * @param {(line: Line, to: Machine) => boolean} separates
   */
  partition(separates) {
    this.#partitions.add(separates);
    return () => {
      this.#partitions.delete(separates);
      for (const { line, to, arrived } of this.#held.splice(0)) this.deliver(line, to, this.scheduler.now, arrived);
    };
  }

  /** @param {Line} line @param {Machine} to @param {number} at @param {() => void} arrived */
  deliver(line, to, at, arrived) {
    this.scheduler.schedule(to, PHASE.arrival, at, () => {
      for (const separates of this.#partitions)
        if (separates(line, to)) return void this.#held.push({ line, to, arrived });
      arrived();
    });
  }
}

/** A connection of a machine to a server. */
export class Line {
  isOpen = false;
  /** Nothing arrives before this, in ms of true time. */
  heldUntil = 0;
  /** Published messages are lost before this, in ms of true time. */
  deafUntil = 0;
  /** @type {() => void} */
  whenBroken = () => undefined;
  /** @type {(channel: string, message: string) => void} */
  hear = () => undefined;
  /** The longest round trip in which the client has read the server's clock here, in ms. */
  clockLagMs = 0;
  /** When the last message in each direction arrives. */
  #up = 0;
  #down = 0;
  /** Represents this connection in the server's subscriptions. */
  #subscriber = {
    hear: (/** @type {string} */ channel, /** @type {string} */ message) => {
      const { random, lateGrants, scheduler } = this.network;
      if (scheduler.now < this.deafUntil) return this.network.onLost?.(this.server, message);
      if (lateGrants > 0 && random() < lateGrants) {
        this.#down = Math.max(this.#down, scheduler.now + random() * LATE_GRANT_MS);
        this.network.lateUntil = Math.max(this.network.lateUntil, this.#down);
      }
      this.#toClient(() => this.hear(channel, message));
    },
  };

  /** @param {Network} network @param {Machine} machine @param {RedisServer} server */
  constructor(network, machine, server) {
    this.network = network;
    this.machine = machine;
    this.server = server;
  }

  /** @param {(isOpen: boolean) => void} answered */
  open(answered) {
    const { server, network } = this;
    this.isOpen = true;
    network.lines.add(this);
    this.#toServer(() => {
      const { isUp } = server;
      this.#toClient(() => answered(isUp));
    });
  }

  /**
   * @param {string} name
   * @param {readonly import('../redis/server.ts').Arg[]} args
   * @param {(answer: unknown) => void} answered
   */
  ask(name, args, answered) {
    const wasOpen = this.isOpen;
    const sentAt = this.network.scheduler.now;
    const command = { name, args, sentAt };
    this.network.onStep?.('command', this, command);
    if (wasOpen && !this.isOpen) return;
    this.#up += args.length * this.server.argumentMs;
    this.#toServer(() => {
      const { server } = this;
      // A server that is down doesn't reply. Its clients see their connections break instead.
      if (!server.isUp) return;
      this.network.onStep?.('run', this, command);
      /** @type {unknown} */
      let answer;
      try {
        answer = server.run(name, args, this.network.scheduler.now, this.#subscriber);
      } catch (error) {
        // This isn't a Redis error: a script uses something that the simulation doesn't implement.
        if (isRefusal(error)) throw error;
        answer = error;
      }
      this.network.trace?.answered(this, name, args, answer);
      this.#toClient(() => {
        this.network.onStep?.('reply', this, command);
        if (!this.isOpen) return;
        if (name === 'time' || (Array.isArray(answer) && answer.flat().includes('late')))
          this.clockLagMs = Math.max(this.clockLagMs, this.network.scheduler.now - sentAt);
        // The idle probe isn't a lock command, and its refusal fails no caller.
        if (name !== 'hdel') this.network.onReply?.(this, answer);
        answered(answer);
      });
    });
  }

  /** Delays what the server sends from now on, while commands still run. @param {number} until in ms of true time */
  holdReplies(until) {
    this.#down = Math.max(this.#down, until);
  }

  /** Closes the connection from the client's side. Commands already sent still arrive. */
  close() {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.network.lines.delete(this);
    this.#noticed();
  }

  /** Breaks the connection. Replies in flight are lost. */
  cut() {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.network.lines.delete(this);
    this.#noticed();
    const { scheduler } = this.network;
    scheduler.schedule(this.machine, PHASE.arrival, scheduler.now, () => this.whenBroken());
  }

  /** Drops the connection of a dead process. @param {boolean} isNoticed whether the server notices */
  die(isNoticed) {
    this.isOpen = false;
    this.network.lines.delete(this);
    if (isNoticed) this.#noticed();
  }

  #noticed() {
    const { scheduler, random } = this.network;
    const at = Math.max(this.#up, scheduler.now + random() * NOTICES_MS);
    this.network.deliver(this, this.server.machine, at, () => this.server.forget(this.#subscriber));
  }

  /** @param {() => void} arrived */
  #toServer(arrived) {
    const { network } = this;
    this.#up = network.arrival(this, Math.max(this.#up, this.heldUntil));
    network.deliver(this, this.server.machine, this.#up, arrived);
  }

  /** @param {() => void} arrived */
  #toClient(arrived) {
    const { network } = this;
    this.#down = network.arrival(this, Math.max(this.#down, this.heldUntil));
    network.deliver(this, this.machine, this.#down, () => {
      if (this.isOpen) arrived();
    });
  }
}
